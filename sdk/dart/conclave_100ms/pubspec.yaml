name: conclave_100ms
description: The session store of 100ms's Flutter SDK, with its data in a Conclave room.
version: 0.19.0
publish_to: none

environment:
  sdk: ^3.8.0

dependencies:
  conclave:
    path: ../conclave
  hmssdk_flutter: ^1.10.0
