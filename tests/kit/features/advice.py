"""Error responses that real services have published."""

from __future__ import annotations

from engine.model.events.hooks import SenderName

SLACK_BODY = (
    b"token=xyzz0WbapA4vBCDEFasx0q6G&team_id=T1DC2JH3J&team_domain=testteamnow"
    b"&channel_id=G8PSS9T3V&channel_name=foobar&user_id=U2CERLKJA&user_name=roadrunner"
    b"&command=%2Fwebhook-collect&text=&response_url=https%3A%2F%2Fhooks.slack.com%2Fcommands"
    b"%2FT1DC2JH3J%2F397700885554%2F96rGlfmibIGlgcZRskXaIFfN"
    b"&trigger_id=398738663015.47445629121.803a0bc887a14d10d2c447fce8b6703c"
)
STRIPE_BODY = b"""{
  "id": "evt_test_webhook",
  "object": "event",
  "data": { "object": { "id": "rdr_123", "object": "terminal.reader" } }
}"""
PUBLISHED: dict[SenderName, tuple[str, int, dict[str, str], bytes]] = {
    "github": (
        "It's a Secret to Everybody",
        0,
        {
            "x-hub-signature-256": "sha256="
            "757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
        },
        b"Hello, World!",
    ),
    "slack": (
        "8f742231b10e8888abcd99yyyzzz85a5",
        1_531_420_618,
        {
            "x-slack-request-timestamp": "1531420618",
            "x-slack-signature": "v0="
            "a2114d57b48eac39b9ad189dd8316235a7b4a8d21a10bd27519666489c69b503",
            "content-type": "application/x-www-form-urlencoded",
        },
        SLACK_BODY,
    ),
    "standard": (
        "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw",
        1_614_265_330,
        {
            "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
            "webhook-timestamp": "1614265330",
            "webhook-signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
        },
        b'{"test": 2432232314}',
    ),
    # The example from Stripe's library, signed by that library.
    "stripe": (
        "whsec_test_secret",
        1_234_567_890,
        {
            "stripe-signature": "t=1234567890,v1="
            "f0f28fa1b5b673a64a1e14a1603c3124ef10442be092ae33b6d8144d7eaacfc9"
        },
        STRIPE_BODY,
    ),
}
