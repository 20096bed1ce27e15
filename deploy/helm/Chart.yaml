apiVersion: v2
name: conclave
description: A Raft-replicated, strongly consistent session store with locks for realtime rooms
type: application
version: 0.19.0
appVersion: 0.19.0
kubeVersion: ">=1.27.0-0"
keywords: [realtime, raft, locks, websocket]
