"""waggled in a pod of the chart, as far as the API server sees it: the pod's object, token, CA and variables."""

import json
import os

from control_plane import API_SERVICE
from harness.network.lan import LanNode
from harness.nodes.cluster import merged, program

ACCOUNT_DIR = "/run/secrets/kubernetes.io/serviceaccount"
# Pods see these files at a fixed place; this machine has none there.
IN_POD = f'mount -t tmpfs tmpfs /run; mkdir -p {ACCOUNT_DIR}; mount --bind "$1" {ACCOUNT_DIR}; shift; exec "$@"'


class Pod(LanNode):
    """`node` (of Lan.node) with what the chart's DaemonSet gives to its pods."""

    def __init__(self, control, node, name=None):
        super().__init__(node.host, merged(node.config, {"kubernetes": {"events": "auto"}}))
        self._control, self.pod = control, name or f"waggle-{node.name}"
        control.lead_to_api(node.host.run)
        self.account = node.host.dir(node.name, "account")
        template = control.get("daemonset", "waggle", "-n", "waggle")["spec"]["template"]
        template["spec"]["nodeName"] = node.name
        template["metadata"].update(name=self.pod, namespace="waggle")
        made = json.loads(control.kubectl("create", "-f", "-", "-o", "json", input=json.dumps(
            {"apiVersion": "v1", "kind": "Pod", **template})))
        self.uid = made["metadata"]["uid"]
        fields = {"spec.nodeName": node.name, "metadata.namespace": "waggle", "metadata.name": self.pod}
        self._environment = {
            variable["name"]: variable["value"] if "value" in variable else fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            for variable in made["spec"]["containers"][0]["env"]}
        with open(control.certificate) as source, open(f"{self.account}/ca.crt", "w") as copy:
            copy.write(source.read())
        self.give_token()

    def give_token(self, *options):
        """A new one, put in place in one step, as the kubelet does it."""
        token = self._control.kubectl("create", "token", "waggle", "-n", "waggle", "--bound-object-kind=Pod",
                                      f"--bound-object-name={self.pod}", f"--bound-object-uid={self.uid}", *options)
        with open(f"{self.account}/new", "w") as file:
            file.write(token.strip())
        os.rename(f"{self.account}/new", f"{self.account}/token")

    def start(self):
        self.process = self.host.start(
            self.name, ["sh", "-ec", IN_POD, "pod", self.account, program("waggled"), "--config", self.config_path],
            env={**self._environment, "KUBERNETES_SERVICE_HOST": API_SERVICE, "KUBERNETES_SERVICE_PORT": "443"})
        return self

    def events(self):
        """{reason: event} on this pod."""
        listed = self._control.get("events", "-n", "waggle", "--field-selector", f"involvedObject.uid={self.uid}")
        events = {event["reason"]: event for event in listed}
        if len(events) != len(listed):
            raise AssertionError(f"{self.pod} has an event twice: {[event['reason'] for event in listed]}")
        return events
