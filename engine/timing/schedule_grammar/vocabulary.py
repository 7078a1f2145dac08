"""Word lists that tell the description of a task from words that may change its timing."""

from __future__ import annotations

import re
from typing import Final


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


_RUN: Final = (
    r"(?:run(?:s|ning)?|execut(?:es?|ed|ing)|trigger(?:s|ed)?|fires?|start(?:s|ed)?|repeat(?:s|ing)?"
    r"|schedule[ds]?|launch|kick off|happens?|occurs?|recurring|do)"
)
_JOB: Final = (
    r"(?:(?:an?|the|this|my) )?(?:new )?"
    r"(?:(?:cron ?)?(?:job|task|expression|schedule)|cron(?:tab)?|script|command|something)"
)
RUN: Final = re.compile(rf"\b{_RUN}\b")
REQUEST: Final = re.compile(
    rf"^(?:(?:please|(?:can|could|would|will) you|(?:i|we)(?:'d| would)? (?:want|need|like)"
    rf"|(?:create|make|add|set up|write|generate|give me|schedule) {_JOB}(?: for)?"
    rf"|{_JOB}|(?:{_RUN}|it|this)"
    r"|(?:that|which|should|must|can|may|will|has|have|needs?|be|to|let's)(?! *$)"
    r"|for|exactly|precisely|sharp|thanks|thank you)(?: |$))*"
)
"""Words that only ask for a job, at the start of a text."""
CLOSING: Final = re.compile(
    rf"(?:(?:^| )(?:please|thanks|thank you"
    rf"|(?:(?:to|and|should|must|that|which) )?(?:be )?{_RUN}(?: it)?))*$"
)

LEFT_OUT_OF_NAMES: Final = _words("a an the my our me us all and to of for from with at on in")

ARTICLES: Final = _words("a an the my our")
PARTICLES: Final = _words("up out down me us to")
LINKS: Final = _words("and to of from")
"""Words that can introduce another object of a task, as in "mail it to the auditors"."""

TASK_VERBS: Final = _words("""
    aggregate alert analyse analyze apply archive audit back backup bill build calculate call
    charge check clean cleanup clear close collect compact compile compress compute convert copy
    crawl create delete deploy download drop dump email empty encrypt expire export extract fetch
    flush generate get import index ingest invalidate invoice load mail match merge message
    migrate mirror monitor move notify open pay ping poll post print process prune publish pull
    purge push query reboot rebuild recalculate recompute reconcile refresh regenerate reindex
    reload remind remove renew replicate report reset restart restore retrain rotate save scan
    scrape send ship snapshot submit summarise summarize sync synchronise synchronize take test
    train transfer trim truncate update upgrade upload vacuum validate verify warm water wipe write
""")

TASK_NOUNS: Final = _words("""
    account address agenda alert analytics api app archive article artifact asset attachment audit
    backup balance batch billing binary blog board book booking branch bucket budget build bundle
    cache campaign cart catalog catalogue cdn cert certificate change channel chart check cleanup
    client cluster code comment config configuration connection contact container content contract
    cookie cost coupon crawler credential crm csv currency customer daemon dashboard data database
    dataset db dependency deployment device digest directory disk dns doc document domain download
    draft dump email employee endpoint entry environment error estimate etl event expense export
    feed file folder forecast form gateway health healthcheck heartbeat host image import inbox
    index instance inventory invoice issue item job key kpi lead leaderboard ledger license link
    list listing lock log machine mail mailbox maintenance media member message metadata metric
    migration mirror model mysql news newsletter node note notification object order package page
    partition password payment payout payroll pdf permission photo pipeline plant pod post
    postgres price process product profile project proxy queue quota ranking rate receipt
    recommendation record redis refund registry reminder replica repo report repository request
    resource result review rotation row sale scan schema score script secret sensor server service
    session sheet shipment site sitemap snapshot spreadsheet statement stats status stock storage
    store subscriber subscription summary survey sync system table task team tenant test thumbnail
    ticket token total transaction trash update upload usage user vacuum video view vm volume
    warehouse webhook website wiki worker
    virus
""")
"""Nouns that can end a task directly before its schedule, because they never modify one."""

LOCATIONS: Final = _words("""
    account bucket cache cluster container database db directory disk folder host index machine
    node prod production queue repo repository s3 server slack staging system table volume
""")
"""Nouns that show that a phrase with "at", "on" or "in" is about a location rather than a time."""

LONG_TIMING_WORDS: Final = _words("""
    monday tuesday wednesday thursday friday saturday sunday weekday weekend january february
    september october november december morning afternoon midnight tomorrow yesterday holiday
    fortnight biweekly alternate
""")
"""Timing words whose misspellings are recognizable even if they cannot be corrected."""

TIMING_WORDS: Final = LONG_TIMING_WORDS | _words("""
    second minute hour day week month quarter year decade night evening noon today tonight now
    time am pm oclock half dozen couple few several hundred thousand once twice every other
    last next previous final penultimate odd even alternating leap mid middle end beginning
    early earlier late later soon often sometimes always again never ever random most some any
    many more less least almost about around approx circa ish by within per apart interval
    overnight daytime nighttime lunchtime bedtime workday payday eve dawn dusk sunrise sunset
    sundown breakfast lunch dinner peak offpeak
    thrice may shift eod eom eow cob asap season spring summer autumn
    fall winter christmas xmas easter thanksgiving ramadan vacation fiscal q1 q2 q3 q4 moon
    not no none nor or neither without except excluding unless but only instead otherwise
    skip skipping ignore omit avoid stop pause suspend cancel disable halt cease wait delay
    postpone defer starting ending until till since during between through throughout before
    after past ago prior following ahead upon once if when whenever while whilst provided assuming
    depending whether case then maybe perhaps timezone zone local dst retry retries timeout attempt
    fail fails failure
""")
"""Times, amounts, negations and conditions. They are never taken as part of a task."""

NOT_ADVERBS: Final = _words("anomaly assembly family reply supply tally")
