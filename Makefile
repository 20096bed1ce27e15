# What a developer runs, and what CI runs: the same targets. Tools are run by
# `go run module@version`, so that nothing has to be installed beforehand.

GOFUMPT     = mvdan.cc/gofumpt@v0.12.0
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.9.0
APIDIFF     = golang.org/x/exp/cmd/apidiff@v0.0.0-20261121134650-e1094eeca1b5

# The race detector needs a C compiler. Without one the suite still runs, and says so.
CC_FOUND := $(shell command -v gcc || command -v clang || command -v cc)
RACE     := $(if $(CC_FOUND),-race)

# Under the race detector a test is ten times slower. Those that end in _NoRace never run with it, and those that end in
# _Both run with it and without it. Of the end-to-end tests in PROGRAMS, only the latter run with it.
PROGRAMS := ./cmd/conclave ./internal/repotest

SEEDS    ?= 1000
ROUNDS   ?= 20
FACTOR   ?= 3
FUZZTIME ?= 30s
VERSION  ?= $(shell cat VERSION)
LDFLAGS   = -X main.version=$(VERSION)
TESTFLAGS ?=
SOAK     ?= 120
BUSY     ?= 1m
FROM     ?= 0.6.0

# LiveKit's server is built once for each version, outside of this repository: its modules are none of ours.
LIVEKIT_VERSION = v1.13.5
LIVEKIT         = $(HOME)/.cache/conclave/livekit-$(LIVEKIT_VERSION)

NPM_CI = sdk/node_modules/.package-lock.json

MAKEFLAGS += --no-print-directory

# All tests and linters, and all clones, share one compilation. Like the releases, it leaves out gin's MessagePack, which
# is never called. Only what is built for use keeps its debugging information.
SHARED_FLAGS = -trimpath -tags=nomsgpack -gcflags=all=-dwarf=false
OWN_FLAGS   := $(filter-out $(SHARED_FLAGS),$(shell go env GOFLAGS))
export GOFLAGS := $(OWN_FLAGS) $(SHARED_FLAGS)
build archives: export GOFLAGS := $(OWN_FLAGS)

.PHONY: build test quick test-go test-go-norace test-e2e test-hostile test-console test-typescript scenarios
.PHONY: scenarios-distant ci test-all test-long test-race test-processes test-hostile-sample test-typescript-core
.PHONY: test-generated test-only-go test-kubernetes manifest
.PHONY: sdk sdk-build race-build bench-build bin/conclave
.PHONY: livekit livekit-server soak sim faults upgrade bench bench-peers bench-network bench-clients fuzz lint lint-new apidiff
.PHONY: lint-platforms version rename archives release dev clean

build: ## bin/conclave, a static binary
	CGO_ENABLED=0 go build -trimpath -tags nomsgpack -ldflags '$(LDFLAGS)' -o bin/conclave ./cmd/conclave

test: ## every guarantee, with short storms and three real processes; needs only Go
	@go run ./internal/tier/report -short -vet=off -timeout 30m -p 4 $(TESTFLAGS) ./...

quick: test

# .ci/parts runs targets as parts, the longest first. They wait much of the time, so three run side by side; with more,
# tests starve on two cores. It leaves out what this machine has no toolchain for, and ends with a table.
CLIENTS = $(patsubst sdk/%/check,test-%,$(wildcard sdk/*/check))
ALWAYS  = lint $(CLIENTS) upgrade lint-new scenarios apidiff bench-build

ci: export CHECKS_kotlin = test
ci: ## what .ci/run runs once it has installed the tools
	@MAKE='$(MAKE)' .ci/parts sdk-build race-build -- test -- \
	  test-race test-typescript-core test-processes test-long $(ALWAYS) -- test-hostile-sample

test-all: ## everything, before a release; `.ci/run test-all` also installs the tools
	@MAKE='$(MAKE)' .ci/parts sdk-build race-build -- test-go test-e2e test-typescript test-go-norace test-only-go \
	  livekit lint-platforms test-kubernetes test-console test-generated $(ALWAYS) -- test-hostile

# make lint runs vet.
GO_TEST   = go test -vet=off -timeout 30m $(TESTFLAGS)
RACE_TEST = $(if $(RACE),CGO_ENABLED=1) $(GO_TEST) $(RACE)
RACE_SHORT = $(if $(RACE),CGO_ENABLED=1) go run ./internal/tier/report -short -vet=off -timeout 30m -p 2 $(RACE) \
  -skip '_NoRace$$|^Test($(MANY_REQUESTS)|$(LARGE_REQUESTS))'
# These send many requests, or large ones, which is slow with the race detector. test-go runs them with it.
MANY_REQUESTS  = G13_Each|OpenAPI_|Samples_|LiveKit_ARecorded|Ephemeral_DoesNotKeep|Stores_pages|Kept_PagesBack|Profile_Is
LARGE_REQUESTS = G12_(Stalled|Unread|AnAddressReads|Regression_)|Webhooks_TenThousand|Regression_AnswersAboutALock
LIBRARIES = $(filter-out $(shell go list $(PROGRAMS) ./sdk/scenarios) %/charttest,$(shell go list ./...))
# Linking with the race detector takes seconds for each package, so CI takes only those that import sync or sync/atomic,
# and the Go client's tests against real nodes.
CONCURRENT = $(shell go list -f '{{.ImportPath}} {{.Imports}}' $(LIBRARIES) | awk '/[[ ]sync[] \/]/ { print $$1 }') \
  conclave/client/integration
# These try thousands of cases of one kind. test-go-norace runs them.
EXHAUSTIVE = CatchBrokenBuilds|Sim_Folders|WhateverInterruptsTheFirstStart|NoRequestIsTooMuchWork|ARestoredReplicaDrops

# Compilers, linters and simulations spend a quarter of their CPU time on garbage collection. The tests that measure the
# memory of real nodes keep the default.
race-build bin/conclave test test-long test-race test-go test-go-norace: export GOGC = 400
bench-build lint lint-platforms lint-new apidiff upgrade: export GOGC = 400

# These packages embed nothing, so they are compiled while sdk-build runs.
race-build:
	$(if $(RACE),CGO_ENABLED=1) go build $(RACE) ./cluster/...

test-long: ## the long tests of the Go packages, except the exhaustive ones
	@.ci/long-tests $(LIBRARIES) -- $(GO_TEST) -p 2 -skip '$(EXHAUSTIVE)'

# fsm starts goroutines only in the tests that are named here.
test-race: ## the short tests of concurrent code with the race detector, and a few storms
	@test -n "$(RACE)" || echo "LEFT OUT: the race detector, which needs a C compiler"
	$(RACE_SHORT) $(filter-out conclave/fsm conclave/cluster/sim conclave/docs/%,$(CONCURRENT))
	$(RACE_SHORT) -run '^Test(Sim$$|Machine|Ring|Frame|View)' ./cluster/sim ./fsm
	$(RACE_TEST) -run G1_mixed_load ./cmd/conclave

test-processes: ## the long tests of real processes and the command line, without the production set-ups
	@.ci/long-tests $(PROGRAMS) -- $(GO_TEST) -p 1 -skip 'hostile_clients|^TestProduction_|^TestRename_'

test-hostile-sample: ## three hostile loads
	$(GO_TEST) -run faults_of_hostile_clients ./cmd/conclave

test-go: bin/conclave ## the Go packages, with the race detector
	@test -n "$(RACE)" || echo "LEFT OUT: the race detector, which needs a C compiler"
	$(RACE_TEST) -p 2 -skip '_NoRace$$' $(LIBRARIES)

# Only the packages that have such a test are linked again.
test-go-norace: ## their tests that end in _NoRace or _Both
	$(GO_TEST) -p 1 -run '_NoRace$$|_Both$$' $$(for dir in $$(go list -f '{{.Dir}}' $(LIBRARIES)); do \
	  grep -qsE '^func Test\w+_(NoRace|Both)\(' $$dir/*_test.go && echo $$dir; done)

test-e2e: bin/conclave ## the program: real processes, the command line, the deployment files and the README
	$(GO_TEST) -p 1 -skip hostile_clients $(PROGRAMS)
	$(if $(RACE),$(RACE_TEST) -run '_Both$$' ./cmd/conclave)

# The loads take all CPU time that there is, so they run last, and alone.
test-hostile: ## every hostile load, for a short time
	ROUNDS=1 $(GO_TEST) -run hostile_clients ./cmd/conclave

# After the short tests come those that look for root or for another program.
test-only-go: ## as an ordinary user who has only Go; needs root on Debian
	.ci/only-go make test
	.ci/only-go go test -vet=off ./access/token ./deploy/...
	.ci/only-go go test -vet=off -run 'TestNew_|TestDeploy_|TestProduction_|faults_of_(the_network|a_.*_disk)|bad_disk|namespace' \
	  ./cmd/conclave

test-kubernetes: bin/conclave ## the Helm chart on a real control plane; needs root and .ci/toolchains kubernetes
	CONCLAVE=$(CURDIR)/bin/conclave $(GO_TEST) -count=1 ./deploy/charttest

test-generated: bin/conclave ## clients that are generated from openapi.yaml
	CONCLAVE=$(CURDIR)/bin/conclave api/testdata/generated/check

manifest: ## generates deploy/kubernetes/conclave.yaml from the Helm chart
	go test -count=1 -v -run TestManifest ./deploy/charttest -update

bench-network: ## the same with 2, 10 and 40 ms between the nodes; needs root
	cd bench && go run . -workloads far -raw results/network.json -page ../docs/benchmarks.md $(BENCHFLAGS)

bench-build: ## compiles the module bench with its tests
	cd bench && go vet ./...

$(CLIENTS): test-%: bin/conclave $(NPM_CI) ## one client: linters, tests, installation
	CONCLAVE=$(CURDIR)/bin/conclave sdk/$*/check $(CHECKS_$*)

bin/conclave:
	go build -o $@ ./cmd/conclave

$(NPM_CI): sdk/package-lock.json
	cd sdk && npm ci --no-progress
	@touch $@

CONSOLE_CI = console/node_modules/.package-lock.json
$(CONSOLE_CI): console/package-lock.json
	cd console && npm ci --no-progress
	@touch $@

# The built files that are committed, because they are part of the program.
BUILT      = sdk/built/packages sdk/demo/page/demo.js console/page docs/site/page docs/reference
BUILT_SUMS = find $(BUILT) -type f -exec cksum {} + | sort

sdk: sdk-build ## the TypeScript packages, the demo and the console: lint, build, types, tests in Node and in a browser
	@$(MAKE) test-typescript test-console

sdk-build: $(NPM_CI) $(CONSOLE_CI)
	cd sdk && npm run lint
	@before=$$($(BUILT_SUMS)) && (cd sdk && npm run build && cd ../console && npm run build) && \
	  { test "$$before" = "$$($(BUILT_SUMS))" || \
	  { echo "$(BUILT) were not what their sources make. They are now: commit them" >&2; exit 1; }; }

test-typescript: bin/conclave $(NPM_CI) ## the TypeScript packages as they are built: types, tests in Node and a browser
	cd sdk && npm run check && CONCLAVE=$(CURDIR)/bin/conclave npm test

test-typescript-core: bin/conclave $(NPM_CI) $(CONSOLE_CI) ## the types of all TypeScript, and the tests of the clients
	cd console && npm run check
	cd sdk && npm run check && CONCLAVE=$(CURDIR)/bin/conclave npm test -- \
	  --project @conclave/client --project @conclave/react --project @conclave/server

# The console's types are checked while its nodes elect a leader.
test-console: bin/conclave $(CONSOLE_CI) ## the console as it is built, in a browser
	cd console && { npm run check & CONCLAVE=$(CURDIR)/bin/conclave npm test && wait $$!; }

# Go's test cache does not know the files that drivers read. The TypeScript driver uses the committed sdk/built.
DRIVERS_NEED = $(if $(findstring typescript,$(subst all,typescript,$(or $(DRIVERS),all))),$(NPM_CI))
scenarios: bin/conclave $(DRIVERS_NEED) ## every client against real nodes: make scenarios DRIVERS=go RUN=go/W3
	DRIVERS='$(or $(DRIVERS),all)' CONCLAVE=$(CURDIR)/bin/conclave \
	  $(GO_TEST) -count=1 $(if $(RUN),-run 'Scenarios/$(RUN)') ./sdk/scenarios

scenarios-distant: ## the same at a round trip of 150 ms: make scenarios-distant DRIVERS=go
	DISTANT=all $(MAKE) scenarios RUN='$(or $(RUN),.*/@150ms)'

livekit-server: $(LIVEKIT)/server

# Only a test runs it, so it is compiled quickly rather than well.
$(LIVEKIT)/server:
	GOGC=400 GOBIN=$(LIVEKIT) go install -gcflags 'github.com/...=-N -l -dwarf=false' -ldflags -w \
	  github.com/livekit/livekit-server/cmd/server@$(LIVEKIT_VERSION)

livekit: $(NPM_CI) $(LIVEKIT)/server bin/conclave ## calls on a real LiveKit server; run make sdk-build first
	cd sdk && LIVEKIT_SERVER=$(LIVEKIT)/server CONCLAVE=$(CURDIR)/bin/conclave npm test -w livekit -- call
	LIVEKIT_SERVER=$(LIVEKIT)/server CONCLAVE=$(CURDIR)/bin/conclave sdk/python/check livekit

soak: $(NPM_CI) bin/conclave ## 50 TypeScript clients write while nodes are killed again and again: make soak SOAK=600
	cd sdk && SOAK=$(SOAK) CONCLAVE=$(CURDIR)/bin/conclave npm test -w client -- soak

sim: ## the simulated cluster, and then the whole server, with many seeds: make sim SEEDS=10000
	SEEDS=$(SEEDS) GOGC=400 go test -count=1 -timeout 0 -v -run '^TestSim(_Distant_NoRace|_Limping_NoRace|_Folders_Both)?$$' $(TESTFLAGS) ./cluster/sim
	SEEDS=$(SEEDS) GOGC=400 go test -count=1 -timeout 0 -v -run '^TestStorm(_Backends)?_Both$$' $(TESTFLAGS) ./internal/stack

faults: ## faults of real processes, disks and networks (some need root): make faults ROUNDS=100 SEED=7
	ROUNDS=$(ROUNDS) FACTOR=$(FACTOR) SEED=$(SEED) BUSY=$(BUSY) LOADS=all \
	  go test -count=1 -timeout 0 -v -run 'mixed_load|[fF]aults_' $(TESTFLAGS) ./cmd/conclave

upgrade: ## from a release or a commit to this tree, under load: make upgrade FROM=0.1.0
	cmd/conclave/testdata/releases/run.sh upgrade $(FROM)

bench: ## every benchmark of the packages
	go test -run '^$$' -bench . -benchmem $(TESTFLAGS) ./...

bench-clients: bin/conclave $(NPM_CI) ## each client's join, write and memory, beside the Go client's
	BENCH_CLIENTS=1 DRIVERS='$(or $(DRIVERS),all)' CONCLAVE=$(CURDIR)/bin/conclave \
	  $(GO_TEST) -count=1 -v -run BenchClients ./sdk/scenarios

bench-peers: ## side by side with etcd and NATS, into docs/benchmarks.md
	cd bench && go run . -page ../docs/benchmarks.md -plot ../docs/benchmarks.svg $(BENCHFLAGS)

fuzz: ## every fuzz target for FUZZTIME each
	@for pkg in $$(go list ./...); do \
	  for target in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
	    echo "== $$pkg $$target"; \
	    go test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
	  done; \
	done

# Vet compiles all dependencies again for each platform. Nothing runs that code, so it is not optimised.
CROSS_VET = go vet -gcflags='all=-N -l -dwarf=false' ./...

lint-platforms: ## vet for the broken builds, Windows and macOS
	go vet -tags broken,nomsgpack ./fsm ./cluster/... ./internal/...
	GOOS=windows GOARCH=amd64 $(CROSS_VET)
	GOOS=darwin GOARCH=arm64 $(CROSS_VET)

lint: ## formatting, vet, staticcheck, known vulnerabilities
	@out=$$(go run $(GOFUMPT) -l .) && test -z "$$out" || { echo "not gofumpt-ed:"; echo "$$out"; exit 1; }
	go vet ./...
	go run $(STATICCHECK) ./...
	.ci/vulncheck $(GOVULNCHECK)

# Code from before 0.3.0 is older than this check, and is left as it is. The cache holds absolute paths, so each
# checkout has its own: findings from another checkout would be dropped or misplaced.
lint-new: ## golangci-lint on what is new since 0.3.0; .ci/toolchains installs it
	PATH="$$PATH:$(HOME)/.cache/conclave/golangci-lint/bin" GOLANGCI_LINT_CACHE="$(CURDIR)/bin/lint-cache" \
		golangci-lint run --new-from-rev "$$(.ci/commit-of 0.3.0)" ./...

version: ## writes the number in the file VERSION into every package's manifest
	go test -count=1 -run TestVersion ./internal/repotest -update

rename: ## gives the Go module its public path: make rename MODULE=host/owner/conclave
	go run ./internal/rename . "$$MODULE"

apidiff: ## the exported Go API against that of the newest release: make apidiff FROM=0.2.0
	.ci/apidiff $(APIDIFF) "$$(.ci/commit-of $(FROM))"

release: test-all ## the archives, once everything has passed
	@$(MAKE) archives

archives: ## programs, Debian packages, the Helm chart, a list of modules and checksums, in dist/
	deploy/release.sh $(VERSION)

dev: ## three nodes on loopback
	go run ./cmd/conclave dev

clean: ## what the targets above have built
	rm -rf bin dist
