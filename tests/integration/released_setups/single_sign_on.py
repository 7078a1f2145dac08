"""Programs that log in through an identity provider."""

from tests.kit.setups import Setup, identity_provider


class ServiceAsAnApprover(Setup):
    """The workflow names the service as 0.1.0 did, and not as `client:ID`."""

    since = "0.1.0-chronos-cron"
    broken_on = ("0.1.2", "0.1.3")
    documents = """
{kind: user, name: service-account-release, roles: [admin]}
---
{kind: user, name: service-account-build, roles: [admin]}
---
kind: workflow
name: service-approves
nodes:
  sign: {type: approval, config: {approvers: [service-account-release]}}
  ship: {type: http, config: {url: TARGET}}
edges: ["sign -> ship"]
"""

    def use(self):
        run = self.start("service-approves")
        path = f"workflows/default/service-approves/runs/{run}"
        self.wait_for(lambda: '"waiting"' in self.request("GET", path).text)
        approve = f"{path}/nodes/sign/approve"
        assert self.request("POST", approve, {}, self.log_in("build")).status_code == 403
        token = self.log_in("release")
        self.wait_for(lambda: self.request("POST", approve, {}, token).is_success)
        self.wait_for_run(run)

    def log_in(self, client):
        token = self.shared(identity_provider).token(
            sub=f"id-of-{client}",
            typ="Bearer",
            azp=client,
            client_id=client,
            preferred_username=f"service-account-{client}",
        )
        # On a busy machine, the node's first request for the provider's keys can time out.
        self.wait_for(lambda: self.request("GET", "auth/whoami", key=token).is_success)
        return token
