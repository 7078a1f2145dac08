"""Verifies Ed25519 signatures (RFC 8032) in pure Python.

`chronosctl` is installed without a cryptography library. This code handles only public values, so
its timing reveals nothing; signing uses `cryptography`.
"""

from __future__ import annotations

from hashlib import sha512
from typing import Final

_P: Final = 2**255 - 19
_ORDER: Final = 2**252 + 27742317777372353535851937790883648493
_D: Final = -121665 * pow(121666, -1, _P) % _P
_ROOT: Final = pow(2, (_P - 1) // 4, _P)
"""A square root of -1 modulo the field prime."""
type Point = tuple[int, int, int, int]
"""A point (X, Y, Z, T) on the curve -x² + y² = 1 + dx²y², with x = X/Z, y = Y/Z, xy = T/Z."""
_NEUTRAL: Final[Point] = (0, 1, 1, 0)


def is_signed(public: bytes, message: bytes, signature: bytes) -> bool:
    """Return whether a message's Ed25519 signature is valid for the public key."""
    key = _decode_point(public)
    if key is None or len(signature) != 64:
        return False
    commitment, factor = signature[:32], int.from_bytes(signature[32:], "little")
    if factor >= _ORDER:
        return False
    hashed = int.from_bytes(sha512(commitment + public + message).digest(), "little") % _ORDER
    # The signature is valid if its first half encodes the point computed from its second half.
    opposite = (-key[0] % _P, key[1], key[2], -key[3] % _P)
    return _encode_point(_double_scalar_multiply(factor, _BASE, hashed, opposite)) == commitment


def _double_scalar_multiply(
    first: int, first_point: Point, second: int, second_point: Point
) -> Point:
    """Return the sum of two curve points, each multiplied by its scalar."""
    both = _add(first_point, second_point)
    total = _NEUTRAL
    for bit in reversed(range(max(first.bit_length(), second.bit_length()))):
        total = _add(total, total)
        bits = (first >> bit & 1, second >> bit & 1)
        if bits != (0, 0):
            total = _add(
                total, both if bits == (1, 1) else first_point if bits[0] else second_point
            )
    return total


def _add(left: Point, right: Point) -> Point:
    x1, y1, z1, t1 = left
    x2, y2, z2, t2 = right
    a = (y1 - x1) * (y2 - x2) % _P
    b = (y1 + x1) * (y2 + x2) % _P
    c = 2 * t1 * t2 * _D % _P
    d = 2 * z1 * z2 % _P
    e, f, g, h = b - a, d - c, d + c, b + a
    return e * f % _P, g * h % _P, f * g % _P, e * h % _P


def _decode_point(data: bytes) -> Point | None:
    """Decode 32 bytes as a curve point; return None if they do not encode one."""
    if len(data) != 32:
        return None
    number = int.from_bytes(data, "little")
    y, is_odd = number & (1 << 255) - 1, number >> 255
    if y >= _P:
        return None
    square = (y * y - 1) * pow(_D * y * y + 1, -1, _P) % _P
    x = pow(square, (_P + 3) // 8, _P)
    if (x * x - square) % _P:
        x = x * _ROOT % _P
    if (x * x - square) % _P or (x == 0 and is_odd):
        return None
    if x & 1 != is_odd:
        x = _P - x
    return x, y, 1, x * y % _P


def _encode_point(point: Point) -> bytes:
    x, y, z, _ = point
    inverse = pow(z, -1, _P)
    x, y = x * inverse % _P, y * inverse % _P
    return (y | (x & 1) << 255).to_bytes(32, "little")


def _base() -> Point:
    point = _decode_point((4 * pow(5, -1, _P) % _P).to_bytes(32, "little"))
    assert point is not None
    return point


_BASE: Final = _base()
