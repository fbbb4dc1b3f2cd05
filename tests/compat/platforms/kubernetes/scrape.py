# SPDX-License-Identifier: GPL-2.0-only
"""Prometheus finds the brokers by their annotations, and loads the chart's rules."""
import json
import os
import subprocess
import urllib.parse

import yaml

from kube_lib import NAME, PATIENCE, fetch
from tap import equal, say
from waits import comes_true, wait_for

ADDRESS = "127.0.0.1:9090"
POD = "__meta_kubernetes_pod_"


def ask(path, **query):
    try:
        status, text = fetch(f"http://{ADDRESS}/api/v1/{path}?{urllib.parse.urlencode(query)}")
    except OSError:
        return None
    return json.loads(text)["data"] if status == 200 else None


def instances(expression):
    return sorted({each["metric"]["instance"] for each in ask("query", query=expression)["result"]})


def rules():
    return [rule for group in ask("rules")["groups"] for rule in group["rules"]]


def write_settings(release, alerts):
    groups = yaml.safe_load(alerts)["groups"]
    (release.work / "alerts.yml").write_text(alerts)
    (release.work / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
        "rule_files": ["alerts.yml"],
        "scrape_configs": [{
            "job_name": "kbroker",
            "kubernetes_sd_configs": [{"role": "pod", "kubeconfig_file": os.environ["KUBECONFIG"],
                                       "namespaces": {"names": [release.namespace]}}],
            "relabel_configs": [
                {"source_labels": [f"{POD}annotation_prometheus_io_scrape"], "regex": "true",
                 "action": "keep"},
                {"source_labels": [f"{POD}ip", f"{POD}annotation_prometheus_io_port"],
                 "separator": ":", "target_label": "__address__"},
                {"source_labels": [f"{POD}name"], "target_label": "instance"}]}]}))
    return [rule["alert"] for group in groups for rule in group["rules"]]


def scrape(release, ledger):
    if "metrics" not in release.values:
        release.apply("upgrade", metrics={"enabled": True})
    names = write_settings(release,
                           release.get("configmap", f"{NAME}-alerts")["data"]["alerts.yml"])
    pods = [f"{NAME}-{index}" for index in sorted(release.pods())]
    with subprocess.Popen(("prometheus", f"--web.listen-address={ADDRESS}", "--log.level=error"),
                          cwd=release.work) as server:
        try:
            wait_for(lambda: ask("rules"), PATIENCE)
            say(comes_true(lambda: instances("up == 1") == pods, 60, 1),
                "Prometheus scrapes each broker without a token", ask("targets")["activeTargets"])
            equal("it has their metrics", instances("kbroker_disk_size_bytes > 0"), pods)
            equal("it has loaded the chart's rules", sorted(each["name"] for each in rules()),
                  sorted(names))
            scraped = [each["lastEvaluation"] for each in rules()]
            wait_for(lambda: all(each["lastEvaluation"] != last
                                 for each, last in zip(rules(), scraped)), PATIENCE, 1)
            equal("each can be evaluated", {each["health"] for each in rules()}, {"ok"})
            # That rule extrapolates a day, here from a few seconds.
            equal("none finds a fault", {each["name"] for each in rules()
                                         if each["state"] != "inactive"} - {"KbrokerDiskFillsUp"},
                  set())
        finally:
            server.kill()
    equal("the records still need the token",
          {fetch(f"{release.web(index)}/browse")[0] for index in release.pods()}, {401})
