apiVersion: v2
name: fusion
description: A virtualised datacenter on a Ray cluster, with its hosts spread across the cluster's nodes
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.25.0-0"
keywords: [ray, kuberay, chaos, emulator, prometheus, grafana]
