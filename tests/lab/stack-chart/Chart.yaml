---
apiVersion: v2
name: stack
description: A simulation of kube-prometheus-stack, with its job names, selectors, routes and some of its values.
version: 0.1.0
