# Developers and CI run the same targets; `make help` lists them. `go run module@version` fetches the tools.

GOFUMPT     = mvdan.cc/gofumpt@v0.12.0
GOLANGCI    = github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.11.0
APIDIFF     = golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f

# The race detector needs a C compiler. Without one the suite still runs, and says so.
RACE := $(if $(shell command -v gcc || command -v clang || command -v cc),-race)
CGO  := $(if $(RACE),CGO_ENABLED=1)

SEEDS    ?= 1000
ROUNDS   ?= 20
FACTOR   ?= 3
FUZZTIME ?= 30s
VERSION  ?= $(shell cat VERSION)
BUSY     ?= 1m
FROM     ?= 0.18.0
MAKEFLAGS += --no-print-directory

# All tests and linters, and all clones, share one compilation. Like the releases, it leaves out gin's MessagePack, which
# is never called. Only what is built for use keeps its debugging information. On its own, `make test` keeps the
# caller's flags, so that it finds what the README's `go run` has compiled.
SHARED_FLAGS = -trimpath -tags=nomsgpack -gcflags=all=-dwarf=false
GIVEN_FLAGS := $(shell go env GOFLAGS)
OWN_FLAGS   := $(filter-out $(SHARED_FLAGS),$(GIVEN_FLAGS))
export GOFLAGS := $(OWN_FLAGS) $(SHARED_FLAGS)
build archives: export GOFLAGS := $(OWN_FLAGS)
test dev: export GOFLAGS := $(GIVEN_FLAGS)

##@ Build and run

build: ## bin/conclave, a static binary
	CGO_ENABLED=0 go build -trimpath -tags nomsgpack -ldflags '-X main.version=$(VERSION)' -o bin/conclave ./cmd/conclave

dev: ## three nodes on loopback
	go run ./cmd/conclave dev

clean: ## removes bin and dist
	rm -rf bin dist

include sdk/clients.mk
.PHONY: $(shell sed -n 's/^\([a-z][a-z0-9/ -]*\):.*/\1/p' $(MAKEFILE_LIST))

help: ## this list
	@sed 's/^$$(CLIENTS)/test-LANGUAGE/' $(MAKEFILE_LIST) | \
	  awk -F ':.* ## ' 'sub(/^##@ /, "") { print "\n" $$0; next } /^[a-z].* ## / { printf "  %-21s %s\n", $$1, $$2 }'

##@ Test

# Go starts packages in the order given.
SLOWEST = ./api ./cluster/sim ./sdk/scenarios ./cmd/conclave/e2e ./fsm ./api/stack ./client/integration

test: ## every guarantee, with short storms and three real processes; needs only Go
	@$(SHORT_TEST) -timeout 8m -p 4 $(TESTFLAGS) $(SLOWEST) ./...

quick: test

# .ci/parts runs targets as parts, the longest first. They wait much of the time, so three run side by side; with more,
# tests starve on two cores. It leaves out what this machine has no toolchain for, and ends with a table.
ALWAYS = lint $(CLIENTS) upgrade lint-new scenarios apidiff

ci: export CHECKS_kotlin = test
# The part `test` has run the scenarios of Go's own drivers. The replicas are left to test-all.
ci: export SCENARIOS_SKIP = TestScenarios/^go(-http)?$$|^TestReplicas(OverMinutes)?$$
ci: ## what .ci/run runs once it has installed the tools
	@MAKE='$(MAKE)' .ci/parts sdk-build race-build -- test -- \
	  test-race test-typescript-core test-processes test-long $(ALWAYS) -- test-hostile-sample

# The browsers' tests come after the simulations, which would starve them. test-only-go runs alone, like `test` in CI,
# because it has the timeout of a developer's `make test`.
test-all: ## everything, before a release; `.ci/run test-all` also installs the tools
	@MAKE='$(MAKE)' .ci/parts sdk-build race-build -- test-only-go -- test-go test-e2e test-go-norace lint-platforms \
	  bench-build test-typescript livekit test-kubernetes test-containers test-console test-generated $(ALWAYS) \
	  -- test-hostile -- scenarios-replicas

# A test says through internal/tier when it runs, and .ci/tier runs the tests of one tier. make lint runs vet.
GO_TEST    = go test -vet=off -timeout 30m $(TESTFLAGS)
SHORT_TEST = go run ./internal/tier/report -short -vet=off -timeout 30m
COMMANDS   = ./cmd/conclave/e2e ./cmd/conclave/internal/commands
PROGRAMS   = $(COMMANDS) ./internal/repotest
LIBRARIES  = $(filter-out $(shell go list $(PROGRAMS) ./sdk/scenarios) %/charttest,$(shell go list ./...))
# Linking with the race detector takes seconds for each package, so CI takes only those that import sync or sync/atomic.
CONCURRENT = $(shell go list -f '{{.ImportPath}} {{.Imports}}' $(LIBRARIES) | awk '/[[ ]sync[] \/]/ { print $$1 }')
SAMPLED    = $(shell go list ./api/stack ./cluster/sim ./fsm)

# Compilers, linters and simulations spend a quarter of their CPU time on garbage collection. The tests that measure the
# memory of real nodes keep the default.
race-build bin/conclave test test-long test-race test-go test-go-norace: export GOGC = 400
bench-build lint lint-platforms lint-new apidiff upgrade: export GOGC = 400

race-build: ## compiles what embeds nothing with the race detector, while sdk-build runs
	$(CGO) go build $(RACE) ./cluster/...

test-long: ## the long tests of the Go packages, except the exhaustive ones
	@WITHOUT=Exhaustive .ci/tier Long $(LIBRARIES) -- $(GO_TEST) -p 2

test-race: ## the short tests of concurrent code with the race detector, and a few storms
	@test -n "$(RACE)" || echo "LEFT OUT: the race detector, which needs a C compiler"
	$(CGO) $(SHORT_TEST) -p 2 $(RACE) $(filter-out $(SAMPLED) conclave/cmd/% conclave/docs/%,$(CONCURRENT)) \
	  ./client/integration
	$(CGO) .ci/tier RaceSample $(SAMPLED) -- $(SHORT_TEST) -p 2 $(RACE)

test-processes: ## the long tests of real processes and the command line, without the production set-ups
	@WITHOUT=Exhaustive,Alone .ci/tier Long $(PROGRAMS) -- $(GO_TEST) -p 1

test-hostile-sample: ## three hostile loads
	WITHOUT=Exhaustive .ci/tier Alone ./cmd/conclave/e2e -- $(GO_TEST)

test-go: bin/conclave ## the Go packages, with the race detector
	@test -n "$(RACE)" || echo "LEFT OUT: the race detector, which needs a C compiler"
	$(CGO) $(GO_TEST) -timeout 1h $(RACE) -p 2 $(LIBRARIES)

test-go-norace: ## those of their tests that must run without it
	@.ci/tier 'NoRace|Both' $(LIBRARIES) -- $(GO_TEST) -p 1

test-e2e: bin/conclave ## the program: real processes, the command line, the deployment files and the README
	WITHOUT=Alone $(GO_TEST) -timeout 1h -p 1 $(PROGRAMS)
	$(if $(RACE),$(CGO) .ci/tier Both $(COMMANDS) -- $(GO_TEST) $(RACE))

test-hostile: ## every hostile load, for a short time
	ROUNDS=1 .ci/tier Alone ./cmd/conclave/e2e -- $(GO_TEST)

test-only-go: ## as an ordinary user who has only Go; needs root on Debian
	.ci/only-go make test
	.ci/only-go go test -vet=off ./access/token ./deploy/...
	.ci/only-go .ci/tier OnlyGo $(COMMANDS) -- go test -vet=off

# A plain `go test` skips the tests of deploy/charttest whose tools are missing. These targets fail instead.
test-kubernetes test-containers manifest: export CHARTTEST_REQUIRED = 1

test-kubernetes: bin/conclave ## the Helm chart on a real control plane; needs root and .ci/toolchains kubernetes
	CONCLAVE=$(CURDIR)/bin/conclave $(GO_TEST) -count=1 -skip TestContainers ./deploy/charttest

test-containers: bin/conclave ## the image and the Compose files in Podman; needs root and .ci/toolchains containers
	go mod download
	CONCLAVE=$(CURDIR)/bin/conclave $(GO_TEST) -count=1 -run TestContainers ./deploy/charttest

test-systemd: ## both units in a virtual machine, before a release; needs root and .ci/toolchains systemd
	deploy/systemdtest/run $(FROM)

bin/conclave:
	go build -o $@ ./cmd/conclave

##@ Inject faults

sim: ## the simulated cluster, and then the whole server, with many seeds: make sim SEEDS=10000
	SEEDS=$(SEEDS) GOGC=400 go test -count=1 -timeout 0 -v -run '^TestSim(_Distant_NoRace|_Limping_NoRace|_Firewalls_NoRace|_Folders_Both|_Operators)?$$' $(TESTFLAGS) ./cluster/sim
	SEEDS=$(SEEDS) GOGC=400 go test -count=1 -timeout 0 -v -run '^Test(G9_|G17_)?Storm(_Backends)?_Both$$' $(TESTFLAGS) ./api/stack
	SEEDS=$$(($(SEEDS) / 10 + 1)) go test -count=1 -timeout 0 -run BesideAnApp $(TESTFLAGS) ./cmd/conclave/internal/roomfile

faults: ## faults of real processes, disks and networks (some need root): make faults ROUNDS=100 SEED=7
	ROUNDS=$(ROUNDS) FACTOR=$(FACTOR) SEED=$(SEED) BUSY=$(BUSY) LOADS=all \
	  go test -count=1 -timeout 0 -v -run 'mixed_load|[fF]aults_' $(TESTFLAGS) ./cmd/conclave/e2e

upgrade: ## from the last release to this tree and back, under load; from another commit: make upgrade FROM=COMMIT
	cmd/conclave/e2e/testdata/releases/run.sh upgrade $(FROM)

fuzz: ## every fuzz target for FUZZTIME each
	@.ci/fuzz $(FUZZTIME)

##@ Benchmark

bench: ## every benchmark of the packages
	go test -run '^$$' -bench . -benchmem $(TESTFLAGS) ./...

bench-defaults: ## a backend beside etcd and NATS, with default flags, into bench/results/comparison.md
	cd bench && go run . -workloads defaults -raw results/defaults.json -page results/comparison.md $(BENCHFLAGS)

bench-rooms: ## one stream of 1,000 and 10,000 rooms beside etcd's watch, into bench/results/comparison.md
	cd bench && go run . rooms -page results/comparison.md $(BENCHFLAGS)

bench-calls: ## 5,000 small calls on three nodes with 1 GiB, for docs/sizing.md
	TLS=1 CALLS=$(or $(CALLS),5000) go test -count=1 -timeout 0 -v -run 'TestCalls_capacity/$(RUN)' ./cmd/conclave/e2e

bench-overload: ## up to ten times the load that three nodes with a CPU quota can admit; needs root and the proxies
	BENCH_OVERLOAD=1 go test -count=1 -timeout 0 -v -run 'TestBenchOverload/$(RUN)' ./cmd/conclave/e2e

bench-growth: ## how costs grow with rooms, keys, watchers and nodes, into bench/results/growth.md
	cd bench && go run . growth -page results/growth.md -plot results/growth.svg $(BENCHFLAGS)

bench-languages: bench/languages/node_modules bench/languages/.venv ## Node and Python, into bench/results/comparison.md
	cd bench && go run . languages -page results/comparison.md $(BENCHFLAGS)

bench-java: ## the Java client beside jetcd, in rooms with 100 and 100,000 keys
	cd bench && go run . java $(BENCHFLAGS)

bench/languages/node_modules: bench/languages/package-lock.json
	cd bench/languages && npm ci --no-progress
	@touch $@

bench/languages/.venv: bench/languages/requirements.txt sdk/python/requirements/runtime.txt
	python3 -m venv $@ && $@/bin/pip install --quiet -r $<
	@touch $@

bench-peers: ## side by side with etcd and NATS, into bench/results/comparison.md
	cd bench && go run . -page results/comparison.md -plot ../docs/benchmarks.svg $(BENCHFLAGS)

bench-network: ## the same with 2, 10 and 40 ms between the nodes; needs root
	cd bench && go run . -workloads far -raw results/network.json -page results/comparison.md $(BENCHFLAGS)

bench-build: ## compiles the module bench with its tests
	cd bench && go vet ./...

##@ Lint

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
# checkout has its own: findings from another checkout would be dropped or misplaced. Most of the program's linters
# never run, so they are compiled quickly rather than well.
lint-new: ## golangci-lint on what is new since 0.3.0
	GOLANGCI_LINT_CACHE="$(CURDIR)/bin/lint-cache" go run -gcflags 'github.com/...=-N -l -dwarf=false' $(GOLANGCI) \
	  run --new-from-rev "$$(.ci/commit-of 0.3.0)" ./...

apidiff: ## the public Go packages against those of the newest release
	.ci/apidiff $(APIDIFF) "$$(.ci/commit-of $(FROM))"

##@ Release

version: ## writes the number in the file VERSION into every package's manifest
	go test -count=1 -run TestVersion ./internal/repotest -update

manifest: ## generates deploy/kubernetes/conclave.yaml from the Helm chart
	go test -count=1 -v -run TestManifest ./deploy/charttest -update

rename: ## gives the Go module its public path: make rename MODULE=host/owner/conclave
	go run ./internal/rename . "$$MODULE"

release: test-all ## the archives, once everything has passed
	@$(MAKE) archives

archives: ## programs, Debian packages, the Helm chart, a list of modules and checksums, in dist/
	deploy/release.sh $(VERSION)
