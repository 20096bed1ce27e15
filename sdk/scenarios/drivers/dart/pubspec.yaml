name: conclave_driver
description: Runs the conformance scenarios against the Dart client.
publish_to: none

environment:
  sdk: ^3.8.0

dependencies:
  conclave:
    path: ../../../dart/conclave
