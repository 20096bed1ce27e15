# The targets for the clients in other languages and for the console. The Makefile includes this file.

CLIENTS = $(patsubst sdk/%/check,test-%,$(wildcard sdk/*/check))
NPM_CI  = sdk/node_modules/.package-lock.json
SOAK   ?= 120

# LiveKit's server is built once for each version, outside of this repository: its modules are none of ours.
LIVEKIT_VERSION = v1.13.5
LIVEKIT         = $(HOME)/.cache/conclave/livekit-$(LIVEKIT_VERSION)

##@ Clients and the console

$(CLIENTS): test-%: bin/conclave $(NPM_CI) ## one client: linters, tests, installation
	CONCLAVE=$(CURDIR)/bin/conclave sdk/$*/check $(CHECKS_$*)

test-generated: bin/conclave ## clients that are generated from openapi.yaml
	CONCLAVE=$(CURDIR)/bin/conclave api/testdata/generated/check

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

sdk-build: $(NPM_CI) $(CONSOLE_CI) ## lints and builds them; fails if the committed files were stale
	cd sdk && npm run lint
	@before=$$($(BUILT_SUMS)) && (cd sdk && npm run build && cd ../console && npm run build) && \
	  { test "$$before" = "$$($(BUILT_SUMS))" || \
	  { echo "$(BUILT) were not what their sources make. They are now: commit them" >&2; exit 1; }; }

test-typescript: bin/conclave $(NPM_CI) ## the TypeScript packages as they are built: types, tests in Node and a browser
	cd sdk && npm run check && CONCLAVE=$(CURDIR)/bin/conclave npm test

test-typescript-core: bin/conclave $(NPM_CI) $(CONSOLE_CI) ## the types of all TypeScript, the clients' tests, the starters' output
	cd console && npm run check
	cd sdk && npm run check && BROWSERS=firefox CONCLAVE=$(CURDIR)/bin/conclave npm test -- \
	  --project @conclave/client --project @conclave/react --project @conclave/server
	cd sdk && CONCLAVE=$(CURDIR)/bin/conclave npm test -w templates -- output

# The console's types are checked while its nodes elect a leader.
test-console: bin/conclave $(CONSOLE_CI) ## the console as it is built, in a browser
	cd console && { npm run check & CONCLAVE=$(CURDIR)/bin/conclave npm test && wait $$!; }

# Go's test cache does not know the files that drivers read. The TypeScript driver uses the committed sdk/built.
DRIVERS_NEED = $(if $(findstring typescript,$(subst all,typescript,$(or $(DRIVERS),all))),$(NPM_CI))
scenarios: bin/conclave $(DRIVERS_NEED) ## every client against real nodes: make scenarios DRIVERS=go RUN=go/W3
	WITHOUT=Alone DRIVERS='$(or $(DRIVERS),all)' CONCLAVE=$(CURDIR)/bin/conclave \
	  $(GO_TEST) -count=1 $(if $(RUN),-run 'Scenarios/$(RUN)') -skip "$$SCENARIOS_SKIP" ./sdk/scenarios

scenarios-replicas: bin/conclave $(DRIVERS_NEED) ## replicas that share 1,000 rooms under faults, on an idle machine
	DRIVERS='$(or $(DRIVERS),all)' CONCLAVE=$(CURDIR)/bin/conclave .ci/tier Alone ./sdk/scenarios -- $(GO_TEST) -count=1

scenarios-distant: ## the same at a round trip of 150 ms: make scenarios-distant DRIVERS=go
	DISTANT=all $(MAKE) scenarios RUN='$(or $(RUN),.*/@150ms)'

livekit-server: $(LIVEKIT)/server ## builds LiveKit's server

# Only a test runs it, so it is compiled quickly rather than well.
$(LIVEKIT)/server:
	GOGC=400 GOBIN=$(LIVEKIT) go install -gcflags 'github.com/...=-N -l -dwarf=false' -ldflags -w \
	  github.com/livekit/livekit-server/cmd/server@$(LIVEKIT_VERSION)

livekit: $(NPM_CI) $(LIVEKIT)/server bin/conclave ## calls on a real LiveKit server; run make sdk-build first
	cd sdk && LIVEKIT_SERVER=$(LIVEKIT)/server CONCLAVE=$(CURDIR)/bin/conclave npm test -w livekit -- call
	LIVEKIT_SERVER=$(LIVEKIT)/server CONCLAVE=$(CURDIR)/bin/conclave sdk/python/check livekit

soak: $(NPM_CI) bin/conclave ## 50 TypeScript clients write while nodes are killed again and again: make soak SOAK=600
	cd sdk && SOAK=$(SOAK) CONCLAVE=$(CURDIR)/bin/conclave npm test -w client -- soak

bench-replicas: bin/conclave $(DRIVERS_NEED) ## how replicas share rooms, also beside 0.18.0: make bench-replicas RUN=rest
	old=$$(mktemp -d) && trap 'rm -rf "$$old"' EXIT && git archive 967b0dd6 | tar -x -C "$$old" && \
	  go build -C "$$old" -o bin/ ./cmd/conclave ./sdk/scenarios/drivers/goreplica && \
	  BENCH_REPLICAS="$$old/bin" DRIVERS='$(or $(DRIVERS),all)' CONCLAVE=$(CURDIR)/bin/conclave \
	  go test -count=1 -timeout 0 -v -run 'BenchReplicas/$(RUN)' ./sdk/scenarios

bench-clients: bin/conclave $(NPM_CI) ## each client's join, write and memory, beside the Go client's
	BENCH_CLIENTS=1 DRIVERS='$(or $(DRIVERS),all)' CONCLAVE=$(CURDIR)/bin/conclave \
	  $(GO_TEST) -count=1 -v -run BenchClients ./sdk/scenarios
