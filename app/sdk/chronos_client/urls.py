"""Parses the list of node URLs that every client accepts, without importing an HTTP library."""

from __future__ import annotations


def split_urls(*lists: str) -> list[str]:
    """Return the distinct URLs in comma-separated lists.

    An address without a scheme has that of the previous one in its list, or else `http`.

    >>> split_urls("https://a:1/, b:2,", "c", "http://c")
    ['https://a:1', 'https://b:2', 'http://c']
    """
    urls = []
    for text in lists:
        scheme = "http"
        for address in filter(None, map(str.strip, text.split(","))):
            url = address if "://" in address else f"{scheme}://{address}"
            scheme = url.partition("://")[0]
            urls.append(url.rstrip("/"))
    return list(dict.fromkeys(urls))
