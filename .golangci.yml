# A short list, each for a kind of bug that has cost somebody data or time. Style
# is gofumpt's business, not a linter's. `make lint-new` runs these on new code.
# `make lint` runs vet and staticcheck on all code.
version: "2"

linters:
  default: none
  enable:
    - bodyclose     # a leaked response body is a leaked connection
    - errcheck
    - errorlint     # wrapped errors are compared with errors.Is and errors.As
    - ineffassign
    - noctx         # every request can be cancelled
    - unconvert
  settings:
    errcheck:
      exclude-functions:
        - (*conclave/api/internal/protocol.Object).Done # the request keeps its first error
        - (*conclave/api/internal/service.Service).InternalError # it logs, and returns what a client may be told
        - (*conclave/api.wsClient).fails # it returns the error that the test expects
        - (*os.Process).Signal # the process may have ended
  exclusions:
    presets:
      - std-error-handling # closing after a read, and printing

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
