name: hmssdk_flutter
description: A stand-in with the signatures of the 100ms types that the adapter uses.
version: 1.10.0
publish_to: none

environment:
  sdk: ^3.8.0
