# 100ms's package needs Flutter, so the tests use a stand-in for its types. Apps do not see this file.
dependency_overrides:
  hmssdk_flutter:
    path: test/stand_in
