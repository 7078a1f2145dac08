"""Client methods for the marketplace of job templates."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class TemplateCalls(Transport):
    """API calls that browse, install, upgrade and publish job templates."""

    def templates(self, **filters: Any) -> Json:
        """List job templates, best match first, as `{templates, total, categories}`."""
        return self._get("/api/v1/templates", filters)

    def template(
        self, ref: str, *, namespace: str | None = None, version: str | None = None
    ) -> Json:
        """Return a job template by category/name, with its variables and versions."""
        params = {"namespace": namespace, "version": version}
        return self._get(f"/api/v1/templates/{ref}", params)

    def template_yaml(
        self, ref: str, *, namespace: str | None = None, version: str | None = None
    ) -> str:
        """Export a job template as YAML that can be published."""
        options = {"namespace": namespace, "version": version}
        params = {key: value for key, value in options.items() if value is not None}
        return self._call("GET", f"/api/v1/templates/{ref}/export", params=params).text

    def preview_template(self, ref: str, request: Json) -> Json:
        """Preview the job that a template would create from `{values, name, namespace}`.

        The result is `{job, words, next, name_taken}`.
        """
        return self._write("POST", f"/api/v1/templates/{ref}/preview", request)

    def install_template(
        self, ref: str, request: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Create a job from a template, using `{values, name, namespace, enabled}`."""
        path = f"/api/v1/templates/{ref}/install"
        return self._write("POST", path, request, key=idempotency_key)

    def template_instances(
        self, *, template: str | None = None, namespace: str | None = None
    ) -> Json:
        """List the jobs that were created from templates, as `{instances, total, upgradable}`."""
        params = {"template": template, "namespace": namespace}
        return self._get("/api/v1/templates/instances", params)

    def upgrade_job(
        self,
        ref: str,
        values: Json | None = None,
        *,
        version: str = "",
        resolve: dict[str, str] | None = None,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Move a job to another version of its template, or with `dry_run` preview the change."""
        body = {
            "values": values or {},
            "version": version,
            "resolve": resolve or {},
            "dry_run": dry_run,
        }
        path = f"/api/v1/jobs/{ref}/template/upgrade"
        return self._write("POST", path, body, key=idempotency_key)

    def publish_template(
        self,
        text: str,
        *,
        namespace: str | None = None,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Publish a template's YAML in a namespace, or with `dry_run` only validate it."""
        params = {"namespace": namespace} if namespace else {}
        if dry_run:
            params["dry_run"] = "true"
        headers = {"Content-Type": "application/yaml"}
        if idempotency_key:
            headers["Idempotency-Key"] = idempotency_key
        response = self._call(
            "POST", "/api/v1/templates", content=text.encode(), params=params, headers=headers
        )
        return self._data(response)

    def withdraw_template(
        self,
        ref: str,
        *,
        namespace: str = "default",
        version: str | None = None,
        idempotency_key: str | None = None,
    ) -> Json:
        """Withdraw a template that was published in a namespace, or one version of it."""
        params = {"namespace": namespace, **({"version": version} if version else {})}
        path = f"/api/v1/templates/{ref}"
        return self._write("DELETE", path, params=params, key=idempotency_key)
