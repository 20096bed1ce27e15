name: conclave
description: Shared state, locks and messages for realtime rooms. The Conclave client for Dart and Flutter.
version: 0.19.0
publish_to: none

environment:
  sdk: ^3.8.0
