# What a developer runs, and what CI runs: the same targets. Tools are run by
# `go run module@version`, so that nothing has to be installed beforehand.

GOFUMPT     = mvdan.cc/gofumpt@v0.12.0
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.9.0
APIDIFF     = golang.org/x/exp/cmd/apidiff@v0.0.0-20261121134650-e1094eeca1b5

# The race detector needs a C compiler. Without one the suite still runs, and says so.
CC_FOUND := $(shell command -v gcc || command -v clang || command -v cc)
RACE     := $(if $(CC_FOUND),-race)

# The race detector makes tests ten times slower. So these run without it: long ones that have a single goroutine, and
# variants of loads and storms that run with it. hashicorp/raft has a harmless race when a member moves.
PLAIN := TestState_(Model|LifeModel|Replicas|ManyRooms)|NoMemoryPerMember|TestSize_IsAnUpper|ALineCostsItsLength
PLAIN := $(PLAIN)|TestCost_IsWhat|TestOldLogs|TestHashRequest_Parts|TestTotals_CountWhat|NoRequestIsTooMuchWork
PLAIN := $(PLAIN)|TestDecoder_mutated|WhatIsRememberedIsNot|ASnapshotOfManyWaits|ManyJoinsAndLeaves|TestLocks_(Have|All)
PLAIN := $(PLAIN)|ClientsThatHaveGoneGiveWay|ASlowReaderMakes|AFullShareOfKeys|FillsNoDisk|ARoomHasItsShare
PLAIN := $(PLAIN)|ADeadReceiver|TestOpenAPI_isValid|TestRoom_full|pages_cut_and_resumed|Transact_loses_no
PLAIN := $(PLAIN)|AfterAPowerFailure|JournalSurvives|DamagedJournal|WhateverInterruptsTheFirstStart
PLAIN := $(PLAIN)|TestStorm($$|_Moves|_Wipes|_Calm)|TestCheck_Fails|CatchBrokenBuilds
PLAIN := $(PLAIN)|TestQuiet$$|Divergence_NoMajority|WipedNodeIsNot|G10_Sessions$$|G11_Lanes|G12_Flood$$|HandOverIsPushed
PLAIN := $(PLAIN)|G8_WatchersMove|MemberThatMoves|SwappedAddresses|TestSnapshotInstalled

# The tests in these packages build and start programs. All of them run without the race detector, and some with it too.
PROGRAMS := ./cmd/conclave .
RACED    := over_killed_leaders|TestServe_(drains|stops_in_order|admin)|TestTLS_of_a|TestDev_(sends|survives)
RACED    := $(RACED)|TestWebhook_|TestOperator_|TestConsole_|TestTracer|TestScheduledBackups|TestRecentLog

SEEDS    ?= 1000
ROUNDS   ?= 20
FACTOR   ?= 3
FUZZTIME ?= 30s
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
LDFLAGS   = -X main.version=$(VERSION)
TESTFLAGS ?=
SOAK     ?= 120
FROM     ?= bc2f171

# LiveKit's server is built once for each version, outside of this repository: its modules are none of ours.
LIVEKIT_VERSION = v1.13.5
LIVEKIT         = $(HOME)/.cache/conclave/livekit-$(LIVEKIT_VERSION)

MAKEFLAGS += --no-print-directory

.PHONY: race-build race-test race-rest plain-test sdk-build sdk-test scenarios bin/conclave
.PHONY: build test sdk livekit livekit-server soak sim faults upgrade bench bench-peers fuzz lint apidiff release dev clean

build: ## bin/conclave, a static binary
	CGO_ENABLED=0 go build -trimpath -ldflags '$(LDFLAGS)' -o bin/conclave ./cmd/conclave

# The parts wait much of the time, so they run side by side. Go embeds what sdk-build writes, so that comes first.
# Hostile clients are judged by the latency of others, so they come last, alone. ALSO names more parts.
test: ## the whole suite, end-to-end tests over real processes included
	@test -n "$(RACE)" || echo "no C compiler found: the suite runs without the race detector" >&2
	@if command -v npm >/dev/null && npm ping >/dev/null 2>&1; then \
	  sdk=sdk-test && $(MAKE) -j2 sdk-build race-build; \
	else drivers=DRIVERS=go && \
	  echo "no npm, or no connection to its registry: the TypeScript packages are not tested" >&2; fi && \
	  $(MAKE) -k -j3 race-test plain-test $$sdk $(ALSO) race-rest scenarios $$drivers
	$(GO_TEST) -run 'hostile_clients/^(computed|a_lock|wide|bodies|answers|hundreds)' ./cmd/conclave

# make lint runs vet.
GO_TEST = go test -vet=off -timeout 30m $(TESTFLAGS)

# These packages embed nothing, so they are compiled while sdk-build runs.
race-build:
	$(if $(RACE),CGO_ENABLED=1) go build $(RACE) ./cluster/...

# One package at a time, because tests with timeouts starve if more than three run on two cores. The first part that
# ends leaves its place to race-rest.
RACE_TEST  = $(if $(RACE),CGO_ENABLED=1) $(GO_TEST) $(RACE) -p 1 -skip '$(PLAIN)'
RACE_FIRST = ./api/... ./client/... ./cluster/...
race-test: bin/conclave
	$(RACE_TEST) $(RACE_FIRST)

race-rest: bin/conclave
	$(RACE_TEST) $$(go list ./... | grep -vxF "$$(go list $(PROGRAMS) $(RACE_FIRST) ./sdk/scenarios)")

plain-test: bin/conclave
	$(GO_TEST) -p 1 -skip hostile_clients $(PROGRAMS)
	$(GO_TEST) -p 1 -run '$(PLAIN)|TestSim_Folders' \
	  ./api/... ./client ./cluster ./cluster/disk ./cluster/sim ./fsm
	$(if $(RACE),CGO_ENABLED=1 $(GO_TEST) -race -run '$(RACED)' ./cmd/conclave)

bin/conclave:
	go build -o $@ ./cmd/conclave

NPM_CI = sdk/node_modules/.package-lock.json
$(NPM_CI): sdk/package-lock.json
	cd sdk && npm ci --no-progress
	@touch $@

CONSOLE_CI = console/node_modules/.package-lock.json
$(CONSOLE_CI): console/package-lock.json
	cd console && npm ci --no-progress
	@touch $@

# The built files that are committed, because they are part of the program.
BUILT      = sdk/built/packages sdk/demo/page/demo.js console/page
BUILT_SUMS = find $(BUILT) -type f -exec cksum {} + | sort

sdk: sdk-build ## the TypeScript packages, the demo and the console: lint, build, types, tests in Node and in a browser
	@$(MAKE) sdk-test

sdk-build: $(NPM_CI) $(CONSOLE_CI)
	cd sdk && npm run lint
	@before=$$($(BUILT_SUMS)) && (cd sdk && npm run build && cd ../console && npm run build) && \
	  { test "$$before" = "$$($(BUILT_SUMS))" || \
	  { echo "$(BUILT) were not what their sources make. They are now: commit them" >&2; exit 1; }; }

# The console's types are checked while its nodes elect a leader.
sdk-test: bin/conclave
	cd sdk && npm run check && CONCLAVE=$(CURDIR)/bin/conclave npm test
	cd console && { npm run check & CONCLAVE=$(CURDIR)/bin/conclave npm test && wait $$!; }

# Go's test cache does not know the files that drivers read. The TypeScript driver uses the committed sdk/built.
DRIVERS_NEED = $(if $(findstring typescript,$(or $(DRIVERS),typescript)),$(NPM_CI))
scenarios: bin/conclave $(DRIVERS_NEED) ## every client against real nodes: make scenarios DRIVERS=go RUN=go/W3
	DRIVERS='$(DRIVERS)' CONCLAVE=$(CURDIR)/bin/conclave \
	  $(GO_TEST) -count=1 $(if $(RUN),-run 'Scenarios/$(RUN)') ./sdk/scenarios

livekit-server: $(LIVEKIT)/server

# Only a test runs it, so it is compiled quickly rather than well.
$(LIVEKIT)/server:
	GOGC=400 GOBIN=$(LIVEKIT) go install -gcflags 'github.com/...=-N -l -dwarf=false' -ldflags -w \
	  github.com/livekit/livekit-server/cmd/server@$(LIVEKIT_VERSION)

livekit: $(NPM_CI) $(LIVEKIT)/server bin/conclave ## two people in a call of a real LiveKit server
	cd sdk && npm run build -w client -w react -w livekit && \
	  LIVEKIT_SERVER=$(LIVEKIT)/server CONCLAVE=$(CURDIR)/bin/conclave npm test -w livekit -- call

soak: $(NPM_CI) bin/conclave ## 50 TypeScript clients write while nodes are killed again and again: make soak SOAK=600
	cd sdk && SOAK_SECONDS=$(SOAK) CONCLAVE=$(CURDIR)/bin/conclave npm test -w client -- soak

sim: ## the simulation with many seeds: make sim SEEDS=10000
	SEEDS=$(SEEDS) GOGC=400 go test -count=1 -timeout 0 -v -run '^TestSim(_Folders)?$$' $(TESTFLAGS) ./cluster/sim

faults: ## faults of real processes, disks and networks (some need root): make faults ROUNDS=100 SEED=7
	ROUNDS=$(ROUNDS) FACTOR=$(FACTOR) SEED=$(SEED) \
	  go test -count=1 -timeout 0 -v -run 'mixed_load|[fF]aults_' $(TESTFLAGS) ./cmd/conclave

upgrade: ## from a commit of the history to this tree, under load: make upgrade FROM=3b41128
	cmd/conclave/testdata/releases/run.sh upgrade $(FROM)

bench: ## every benchmark of the packages
	go test -run '^$$' -bench . -benchmem $(TESTFLAGS) ./...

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
CROSS_VET = GOGC=400 go vet -gcflags='all=-N -l -dwarf=false' ./...

lint: ## formatting, vet for Linux, Windows and macOS, staticcheck, known vulnerabilities
	@out=$$(go run $(GOFUMPT) -l .) && test -z "$$out" || { echo "not gofumpt-ed:"; echo "$$out"; exit 1; }
	go vet ./...
	go vet -tags broken ./fsm ./cluster/...
	GOOS=windows GOARCH=amd64 $(CROSS_VET)
	GOOS=darwin GOARCH=arm64 $(CROSS_VET)
	GOGC=400 go run $(STATICCHECK) ./...
	@out=$$(go run $(GOVULNCHECK) ./... 2>&1) && echo "$$out" || { \
	  echo "$$out"; \
	  ! echo "$$out" | grep -q '^Vulnerability #' && \
	  echo "govulncheck could not run (it needs vuln.go.dev): vulnerabilities were NOT checked" >&2; }

apidiff: ## the exported Go API against that of the newest release: make apidiff FROM=41fff5e
	.ci/apidiff $(APIDIFF) $(FROM)

release: ## programs, Debian packages, a list of modules and checksums, in dist/: make release VERSION=1.0.0
	deploy/release.sh $(VERSION)

dev: ## three nodes on loopback
	go run ./cmd/conclave dev

clean: ## what the targets above have built
	rm -rf bin dist
