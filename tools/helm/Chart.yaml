# SPDX-License-Identifier: GPL-2.0-or-later
apiVersion: v2
name: kbroker
description: A replicated cluster of kbroker-serve, which any Kafka client can use
type: application
version: 0.8.0
appVersion: "0.8.0"
# Each pod reads its number from the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
keywords: [kafka, kbroker]
