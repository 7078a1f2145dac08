"""Which price a run has: the rate that covers its job, its own prices or those of a service."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final, NamedTuple

from analytics.cost.money import DOLLAR, exact
from engine.history.costs import Charge, Key, Ran
from engine.model.kinds.rate import RateSpec
from engine.model.selecting import selects

HOUR_MS: Final = 3_600_000
MIB: Final = Decimal(1024)
_CLUSTERS_OWN: Final = frozenset({"STEPS", "WRITE", "PING", "TELL"})
"""Of runs that have others run, are only reported, or take place on the nodes themselves."""
_QUANTITY: Final = re.compile(r"([0-9.]+)(m|Ki|Mi|Gi|Ti|k|M|G|T)?")
_SIZES: Final[dict[str, Decimal | int]] = {
    "m": Decimal("0.001"),
    "Ki": 2**10,
    "Mi": 2**20,
    "Gi": 2**30,
    "Ti": 2**40,
    "k": 10**3,
    "M": 10**6,
    "G": 10**9,
    "T": 10**12,
}


class Price(NamedTuple):
    """A published price, where it was read, and on which day."""

    usd: Decimal
    source: str
    read: str


class Service(NamedTuple):
    """What a cloud takes for running something; `since` is the day from which its prices count.

    Its prices have the names `call`, `cpu_second`, `gib_second` and `gb_out`.
    """

    name: str
    title: str
    since: str
    step_ms: int
    least_ms: int
    prices: Mapping[str, Price]


class Rate(NamedTuple):
    """A rate and its name."""

    name: str
    spec: RateSpec

    @property
    def distance(self) -> tuple[bool, bool, bool]:
        """Of those that cover a job the closest counts: by its name, by a tag, by its target."""
        return not self.spec.jobs, not self.spec.tags, not self.spec.protocols


class Priced(NamedTuple):
    """A version of a job with its charge, and the rate that it comes from."""

    ran: Ran
    charge: Charge
    rate: Rate


def priced(
    ran: Iterable[Ran], rates: Iterable[Rate], services: Mapping[str, Sequence[Service]], day: str
) -> tuple[dict[Key, Priced], list[Ran], list[Rate]]:
    """What each version costs on a day, those without a price, and the rates with machines.

    Args:
        ran: what ran.
        rates: all that there are.
        services: by name, each as its prices were read, the latest first.
        day: such as 2026-12-24.
    """
    latest = sorted(rates, key=lambda one: (one.spec.since, one.name), reverse=True)
    now = sorted((one for one in latest if one.spec.since <= day), key=lambda one: one.distance)
    pools = [one for one in now if one.spec.machine_hour is not None]
    places = {one.name: place for place, one in enumerate(pools)}
    found, without = {}, []
    for one in ran:
        if one.method in _CLUSTERS_OWN:
            continue
        rate = next((rate for rate in now if _covers(rate.spec, one)), None)
        service = _on(services, rate.spec.service, day) if rate else None
        if rate is None or (rate.spec.service and service is None):
            without.append(one)
            continue
        charge = charge_of(rate.spec, service, one.dispatch)._replace(
            pool=places.get(rate.name, -1)
        )
        found[one.job_id, one.version] = Priced(one, charge, rate)
    return found, without, pools


def _covers(spec: RateSpec, ran: Ran) -> bool:
    if spec.protocols and ran.protocol not in spec.protocols:
        return False
    return selects(spec.jobs, spec.tags, ran.job_id, f"{ran.namespace}/{ran.name}", ran.tags)


def _on(services: Mapping[str, Sequence[Service]], name: str, day: str) -> Service | None:
    """A service as it was priced on a day, or as soon as it was read."""
    known = services.get(name, ())
    return next((one for one in known if one.since <= day), known[-1] if known else None)


def charge_of(spec: RateSpec, service: Service | None, dispatch: Mapping[str, Any]) -> Charge:
    """What a run costs by a rate, with the size that its job says."""
    off = 1 - exact(spec.discount) / 100

    def price(own: float | None, name: str, per: int = 1) -> Decimal:
        """Dollars; `per` is how many units of the service's price are one of its own."""
        if own is not None:
            return exact(own)
        found = service.prices.get(name) if service else None
        return found.usd * per * off if found else Decimal(0)

    cpus, mib = size_of(dispatch)
    cpu_hour, gib_hour = (
        price(spec.cpu_hour, "cpu_second", 3_600),
        price(spec.gib_hour, "gib_second", 3_600),
    )
    hour = cpu_hour * (cpus or exact(spec.cpus)) + gib_hour * (mib or spec.memory) / MIB
    return Charge(
        per_ms=_whole(hour / HOUR_MS),
        per_call=_whole(price(spec.call, "call")),
        per_out=_whole(price(spec.gb_out, "gb_out") * exact(spec.egress) / 1_000),
        per_late_ms=_whole(price(spec.late_hour, "") / HOUR_MS),
        step_ms=service.step_ms if service else 1,
        least_ms=service.least_ms if service else 0,
    )


def alone(one: Priced) -> Charge:
    """The charge of a single run: where it shares machines, by the place that it takes there."""
    spec = one.rate.spec
    if spec.machine_hour is None:
        return one.charge
    per_ms = exact(spec.machine_hour) / spec.at_once / HOUR_MS
    return one.charge._replace(per_ms=_whole(per_ms), pool=-1)


def size_of(dispatch: Mapping[str, Any]) -> tuple[Decimal | None, Decimal | None]:
    """Processors and MiB that a job says itself; None where it does not.

    >>> size_of({"type": "container", "container": {"image": "a", "cpus": 0.5, "memory": 256}})
    (Decimal('0.5'), Decimal('256'))
    """
    options = dispatch.get(dispatch.get("type", "")) or {}
    if dispatch.get("type") == "kubernetes":
        resources = options.get("resources") or {}
        said = {**(resources.get("limits") or {}), **(resources.get("requests") or {})}
        memory = _quantity(said.get("memory"))
        return _quantity(said.get("cpu")), memory and memory / 2**20
    cpus, memory = options.get("cpus"), options.get("memory")
    return (
        exact(cpus) if isinstance(cpus, int | float) else None,
        exact(memory) if isinstance(memory, int | float) else None,
    )


def memory_of(dispatch: Mapping[str, Any]) -> int:
    """The MiB that a container is given; 0 where it may use all, or is none.

    Only what runs by an engine of containers is measured.
    """
    options = dispatch.get("container") or {}
    return int(options.get("memory") or 0)


def with_memory(dispatch: Mapping[str, Any], mib: int) -> dict[str, Any]:
    """The same with another size.

    >>> with_memory({"type": "container", "container": {"memory": 512}}, 64)
    {'type': 'container', 'container': {'memory': 64}}
    """
    return {**dispatch, "container": {**dispatch["container"], "memory": mib}}


def _quantity(text: Any) -> Decimal | None:
    """A quantity of Kubernetes.

    >>> _quantity("500m"), _quantity("1Gi"), _quantity("much")
    (Decimal('0.500'), Decimal('1073741824'), None)
    """
    found = _QUANTITY.fullmatch(str(text))
    return Decimal(found[1]) * _SIZES.get(found[2] or "", 1) if found else None


def _whole(dollars: Decimal) -> int:
    return round(dollars * DOLLAR)
