# `make help` lists the targets that have a ## comment.

IMAGE        ?= ringkv/ringkv:dev
KUBECONFIG   ?= $(kind_config)
E2E_TIMEOUT  ?= 90m
E2E_ARGS     ?=
BENCH        ?= .
CHAOS_ARGS   ?=
SIM_ARGS     ?=
TIME         ?= 10m
ROUNDS       ?= 3
RUN          ?=
PHASES       ?=
VERSION      ?=
REDIS        ?= $$(hack/redis-servers | grep /redis-server$$)
VALKEY       ?= $$(hack/redis-servers | grep /valkey-server$$)
KEY          ?=
DB           ?= https://vuln.go.dev

# The kind cluster has its own kubeconfig, so the user's is never changed.
kind_config := $(CURDIR)/build/kubeconfig

# Binaries, tests, the linter and the tools are compiled alike, so each dependency is compiled once, and without a C compiler. The tag
# omits the gRPC plug-ins of Google's storage library, which no bucket uses, and which would cost each node 9 MiB of memory.
export CGO_ENABLED := 0
export GOFLAGS     := $(sort -trimpath -tags=disable_grpc_modules $(shell go env GOFLAGS))

go_build    := go build -ldflags '-s -w'
programs    := ./cmd/kvnode ./cmd/manager ./cmd/kvctl

# An image needs Linux binaries, which must not replace those of another system in bin.
image_bin = $(if $(filter linux,$(shell go env GOHOSTOS)),bin,bin/linux)
# A colon before the last slash of IMAGE belongs to the registry's port.
image_tag        = $(or $(word 2,$(subst :, ,$(notdir $(IMAGE)))),latest)
image_repository = $(patsubst %:$(image_tag),%,$(IMAGE))

# go test starts packages in the order given, so the slowest come first. Many tests mostly wait, so at least four packages, and
# four tests in each, run at a time. The linter runs go vet.
slow_packages := ./internal/controller ./test/sim ./test/local ./test/docs ./internal/kv/node
packages      := go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' $(slow_packages) ./... | awk '$$1 !~ /test\/(e2e|compat)/'
TEST_JOBS     ?= $(shell cpus=$$(getconf _NPROCESSORS_ONLN) && echo $$((cpus > 4 ? cpus : 4)))
TEST_TIMEOUT  ?= 20m
TEST_ARGS     ?=
test_flags     = -vet=off -p $(TEST_JOBS) -parallel $(TEST_JOBS) -timeout '$(TEST_TIMEOUT)' $(uncached) $(TEST_ARGS)
# Tests with these imports build kvnode in a child process. Go's test cache does not see that, and would report stale results.
runs_binaries := test\/binaries|localtest
# The linker and most tests have small heaps, so they spend much of their time collecting garbage. Measurements keep the default.
lazy_gc        = $(if $(filter 0,$(RINGKV_MEASURE)),GOGC=400)

.DEFAULT_GOAL := help
.PHONY: help build demo test test-quick test-measured test-quarantined test-long qualify nightly compat compat-long compat-packages console-packages stores stores-packages gitops sim sim-standby sim-tiering sim-search mixed chaos half-failures soak limits fuzz fuzz-lua mutate test-race lint fmt bench bench-compare bench-pauses bench-peers bench-width generate golden image e2e e2e-long release release-check release-push bundle version docker-engine kind-up kind-down kind-load deploy push install uninstall vulncheck sbom sign clean

help: ## Show this list
	@awk -F ':.*## ' '/^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Without Docker and Kubernetes

build: ## Build kvnode, manager and kvctl into bin/
	@mkdir -p bin
	$(go_build) -o bin/ $(programs)

demo: build ## Run a local cluster through growth, a crash and shrinking, under load (about 1 minute)
	bin/kvctl demo

test: export RINGKV_SEED    ?= 1
test: export RAPID_SEED     ?= $(RINGKV_SEED)
test: export RINGKV_MEASURE ?= 0
test: ## Run the unit, crash, property and envtest suites with constant seeds (the first run also installs an API server)
ifneq (,$(filter -run -run=%,$(TEST_ARGS)))
	@assets=$$(hack/envtest) && KUBEBUILDER_ASSETS="$$assets" hack/go-test $(test_flags) -count=1 $$($(packages) | cut -d' ' -f1)
else
	@assets=$$(hack/envtest) && skip=$$(hack/quarantine pattern) && list=$$($(packages)) && \
	  export KUBEBUILDER_ASSETS="$$assets" RINGKV_SKIPPED="$$(mktemp)" && \
	  trap 'hack/quarantine list; sort "$$RINGKV_SKIPPED"; rm "$$RINGKV_SKIPPED"' EXIT && { \
	  $(lazy_gc) go test $(test_flags) -skip "$$skip" $$(echo "$$list" | awk '!/$(runs_binaries)/ {print $$1}'); status=$$?; \
	  go test $(test_flags) -skip "$$skip" -count=1 $$(echo "$$list" | awk '/$(runs_binaries)/ {print $$1}') && exit $$status; }
	go -C test/alerts test -count=1 -skip "$$(hack/quarantine pattern)" .
endif

test-quick: ## Run the tests of the data path and the Go client, which need no API server
	RINGKV_SEED=1 RAPID_SEED=1 RINGKV_MEASURE=0 go test $(test_flags) -skip "$$(hack/quarantine pattern)" ./internal/kv/... ./client/...

test-measured: ## Like test, but with a new seed and the assertions on latency, rate and resident memory
	@seed=$${RINGKV_SEED:-$$(date +%s)} && echo "RINGKV_SEED=$$seed" && \
	  RINGKV_SEED=$$seed RINGKV_MEASURE=1 $(MAKE) test uncached=-count=1

test-quarantined: ## Run the tests in test/quarantine.txt, which the other test targets skip
	@assets=$$(hack/envtest) && KUBEBUILDER_ASSETS="$$assets" hack/quarantine run

test-long: ## Like test-measured, but with the randomized and exhaustive tests at their full length (about 20 minutes)
	RINGKV_LONG=1 $(MAKE) test-measured TEST_TIMEOUT=60m

nightly: ## Run the long random tests for TIME each, then the fuzzers, the race detector, the mutants and e2e-long (about 6 hours; Linux, as root)
	$(MAKE) --keep-going test-long test-quarantined compat-long sim sim-standby sim-tiering sim-search mixed chaos soak limits fuzz-lua fuzz test-race mutate e2e-long CHAOS_ARGS=-complete FUZZ_TIME=30s

sim: ## Run the cluster simulation with new seeds, or from seed FIRST, for TIME; a failure prints its seed and a short schedule
	hack/go-test ./test/sim -count=1 -timeout 0 -run ClustersKeepInvariants -budget '$(TIME)' $(if $(FIRST),-first $(FIRST)) $(SIM_ARGS)

sim-standby: ## Like sim, with a standby cluster, switchovers and failovers
	$(MAKE) sim SIM_ARGS='-standby $(SIM_ARGS)'

sim-tiering: ## Like sim, with so little memory that most values are cold
	$(MAKE) sim SIM_ARGS='-tiering $(SIM_ARGS)'

sim-search: ## Like sim, with indexes whose searches are compared with a naive evaluation
	$(MAKE) sim SIM_ARGS='-search $(SIM_ARGS)'

mixed: ## Run all kinds of operation at once on a few keys, and check the histories: for TIME in the simulation, then on real processes
	hack/go-test ./test/sim -count=1 -timeout 0 -run ClustersKeepInvariants -mixed -budget '$(TIME)' $(if $(FIRST),-first $(FIRST))
	hack/go-test ./test/mixed -count=1 -timeout 0 -run Clusters -budget '$(TIME)'

fuzz: ## Fuzz every target for TIME, such as TIME=1m; failing inputs are saved in testdata
	@grep -rnoE --include='*_test.go' '^func Fuzz[A-Za-z]+' internal | sed -E 's|^(.*)/[^/]+:[0-9]+:func (.*)|\1 \2|' | { failed=; while read -r dir name; do \
	  echo "$$dir $$name" && go test "./$$dir" -run '^$$' -fuzz "^$$name\$$" -fuzztime '$(or $(FUZZ_TIME),$(TIME))' -fuzzminimizetime 1s || \
	  failed="$$failed $$dir/$$name"; done; test -z "$$failed" || { echo "failed:$$failed" >&2; exit 1; }; }

mutate: ## Apply each named mutant and check that a test fails; RUN=regexp selects mutants
	go run ./hack/mutate -run '$(RUN)'

models: ## Check the protocol models in test/models in all their states (needs spin)
	hack/check-models

chaos: ## Inject faults into real processes for TIME: kills, network partitions, power loss (Linux; best as root)
	hack/go-test ./test/chaos -count=1 -timeout 0 -run Promises -budget '$(TIME)' $(CHAOS_ARGS)

half-failures: ## Break one link or disk at a time, for TIME in all, and check that every call succeeds and health names the cause (Linux, as root)
	hack/go-test ./test/chaos -count=1 -timeout 0 -run HalfFailure -budget '$(TIME)' $(CHAOS_ARGS)

fuzz-lua: ## Compare PROGRAMS random Lua programs with redis-server, such as PROGRAMS=100000; SEED=n repeats a run
	hack/go-test ./internal/kv/commands/lua -run 'RandomProgramsGive|SparseTables' -timeout 0 -lua-programs '$(or $(PROGRAMS),100000)' -lua-seed '$(or $(SEED),$(shell date +%s))'

soak: ## Run a cluster with backups, a standby, tiering and an index under faults for TIME, such as TIME=30m, and check for leaks
	hack/go-test ./test/chaos -count=1 -timeout 0 -run Grows -budget '$(TIME)' $(CHAOS_ARGS)

limits: ## Hold unequal nodes near their memory and disk limits for TIME; fails on a false refusal or too much resident memory (Linux)
	hack/go-test ./test/chaos -count=1 -timeout 0 -run 'Limits/($(RUN))' -budget '$(TIME)' $(CHAOS_ARGS)

compat: compat-packages console-packages ## Run the tests with redis-cli and client libraries of Go, Python, JavaScript and C, and applications made for Redis
	go test ./test/compat -count=1 -v -parallel 3 -timeout 60m

compat-long: compat-packages ## Compare one partition with 16: random commands, events, applications and the test suite of Redis 7.0 (Debian)
	RINGKV_LONG=1 hack/go-test ./test/compat -count=1 -timeout 150m -run 'Partition|AllCommands|LeadersDie|EveryContext|Conversations' -kill-leaders

# npm_install installs the packages that directory $(1) pins into directory $(2), unless they are there.
npm_install = mkdir -p $(2) && cmp -s $(1)/package-lock.json $(2)/package-lock.json || { cp $(1)/package*.json $(2)/ && \
  npm ci --prefix $(2) --prefer-offline --no-audit --no-fund --ignore-scripts || { rm -f $(2)/package-lock.json; exit 1; }; }

compat-packages:
	@$(call npm_install,test/compat/js,build/compat)

console-packages: # the type checker for the console's JavaScript
	@$(call npm_install,internal/console,build/console)

stores-packages:
	@$(call npm_install,test/stores,build/stores)

stores: stores-packages ## Test every kind of backup location, with emulators of Google Cloud Storage and Azure Blob Storage (needs npm)
	@gcs=$$(hack/tool fake-gcs-server) && \
	export RINGKV_FAKE_GCS_SERVER="$$gcs" RINGKV_AZURITE='$(CURDIR)/build/stores/node_modules/.bin/azurite-blob' RINGKV_LONG=1 && \
	hack/go-test ./internal/kv/recovery/bucket -count=1 -parallel 1 && hack/go-test ./test/local -count=1 -run ObjectStores

gitops: ## Check config/gitops with the argocd and flux programs (needs micromamba)
	@argocd=$$(hack/conda argocd-cli=3.4.3) && flux=$$(hack/conda flux=2.8.8) && assets=$$(hack/envtest) && \
	PATH="$${argocd%/*}:$${flux%/*}:$$PATH" KUBEBUILDER_ASSETS="$$assets" hack/go-test ./internal/controller -count=1 -run 'ArgoCD|Flux' -gitops

test-race: ## Run the tests of the data path and the operator under the race detector
	assets=$$(hack/envtest) && KUBEBUILDER_ASSETS="$$assets" CGO_ENABLED=1 \
	  go test -race -short -timeout 40m ./internal/controller/... ./internal/kv/... ./internal/kvctl/load/... ./internal/kvctl/loadgen/...

# Lines that this commit already has are exempt from the rules of hack/plain.
plain_since := b9b00c826bc20b3fb9c3c5741122db1e62de414c

lint: console-packages ## Check style, common mistakes and the allowed import directions
	@linter=$$(hack/tool golangci-lint) && "$$linter" run
	go run ./hack/plain $(plain_since)
	go -C test/bench/etcd vet ./...
	go -C hack/release vet ./...
	build/console/node_modules/.bin/tsc --project internal/console/jsconfig.json
	@buf=$$(hack/tool buf) && cd api && "$$buf" lint && "$$buf" format --diff --exit-code

bench: ## Run the benchmarks; BENCH=pattern selects benchmarks
	hack/go-test -run='^$$' -bench='$(BENCH)' -benchmem ./internal/...

bench-compare: ## Compare the benchmarks with those of an earlier commit; BASE=commit (default: the one before the last change)
	BENCH='$(BENCH)' hack/bench-compare $(BASE)

bench-pauses: ## Print the table of pauses under half failures in docs/performance.md, beside etcd's (Linux, as root; needs micromamba)
	hack/go-test ./test/chaos -count=1 -timeout 0 -run PausesBesideEtcd -budget 10s -etcd "$$(hack/tool etcd)"

bench-peers: build ## Compare with Redis, Valkey and etcd, and update docs/performance.md; ONLY=group,... ROUNDS=n TIME=2s (needs redis-benchmark and micromamba)
	@mkdir -p build/bench
	go -C test/bench/etcd build -o '$(CURDIR)/build/bench/etcd-load' .
	go build -o build/bench/bench ./test/bench
	@etcd=$$(hack/tool etcd) && redis=$(REDIS) && valkey=$(VALKEY) && \
	build/bench/bench -etcd "$$etcd" -etcd-load build/bench/etcd-load -redis "$$redis" -valkey "$$valkey" -only '$(ONLY)' -rounds '$(ROUNDS)' \
	  $(if $(filter command environment,$(origin TIME)),-time '$(TIME)') $(BENCH_ARGS)

bench-width: build ## Compare the CPU time of every command with Redis's; CASES=regexp ROUNDS=n TIME=50ms (needs micromamba and make compat-packages)
	go build -o build/bench/bench ./test/bench
	@redis=$(REDIS) && build/bench/bench -width -redis "$$redis" -cases '$(value CASES)' -rounds '$(ROUNDS)' \
	  -time '$(if $(filter command environment,$(origin TIME)),$(TIME),50ms)' $(BENCH_ARGS)

##@ When the code changes

fmt: ## Format the Go code
	@linter=$$(hack/tool golangci-lint) && "$$linter" fmt

generate: build ## Regenerate code, CRDs, the manager's role, the OpenAPI description and the reference pages
	@plugins=$$(hack/tool protoc-gen-go protoc-gen-connect-go) && buf=$$(hack/tool buf) && cd api && \
	PATH="$$(dirname $$plugins | uniq):$$PATH" "$$buf" generate
	@generator=$$(hack/tool controller-gen) && \
	"$$generator" object paths=./api/... && \
	"$$generator" crd paths=./api/... output:crd:artifacts:config=config/crd/bases && \
	"$$generator" rbac:roleName=ringkv-manager paths=./internal/controller/... output:rbac:artifacts:config=config/rbac
	go run ./hack/trimcrd config/crd/bases/ringkv.dev_kvclusters.yaml
	@mkdir -p charts/ringkv/crds charts/ringkv/files/policy && cp config/crd/bases/*.yaml charts/ringkv/crds/ && cp config/rbac/role.yaml charts/ringkv/files/ && cp config/policy/statefulsets.yaml config/policy/data.yaml charts/ringkv/files/policy/
	go run ./hack/commands > docs/use/commands.md
	go run ./hack/reference bin

golden: ## Write the golden files of a new format: GENERATION=31; RUN=regexp selects the tests that write them
	@test -n '$(GENERATION)' || { echo 'specify the next generation; internal/kv/storage/vfs/golden/golden.go lists the used ones' >&2; exit 2; }
	hack/go-test $$($(packages) | awk '/ \[.*vfs\/golden/ {print $$1}') -count=1 -run '$(or $(RUN),.)' -args -golden '$(GENERATION)'

clean: ## Delete build output; the tool cache is kept
	rm -rf bin build

##@ When a version is published (docs/inside/release.md)

qualify: ## Run the random, timed and kind tests that a release must pass; PHASES='sim chaos' selects some (Debian, as root)
	.ci/run --qualify $(PHASES)

version: ## Set the version throughout the source, such as VERSION=v0.2.0
	go -C hack/release run . set -version '$(VERSION)'

release: ## Build the release artifacts of the last commit into build/release; VERSION=v0.1.0 if it has no tag, KEY=file signs
	go -C hack/release run . make -out '$(CURDIR)/build/release' -version '$(VERSION)' $(if $(KEY),-key '$(abspath $(KEY))')

release-push: ## Push the release's image to a registry: IMAGE=repository
	go -C hack/release run . push -out '$(CURDIR)/build/release' $(if $(filter command environment,$(origin IMAGE)),-image '$(IMAGE)')

release-check: ## Build this platform's release artifacts and check that all versions agree
	go -C hack/release test -count=1 ./...
	go -C hack/release run . make -check -out '$(CURDIR)/build/release-check'

bundle: ## Write the bundle for the Operator Lifecycle Manager into build/bundle, and check it; IMAGE names the operator's image
	go run ./hack/bundle $(if $(filter command environment,$(origin IMAGE)),-image '$(IMAGE)') build/bundle
	"$$(hack/tool operator-verify)" manifests build/bundle

vulncheck: ## Look for known vulnerabilities that the code can reach, in DB=URL (file:///DIR for a copy)
	@govulncheck=$$(hack/tool govulncheck) && "$$govulncheck" -db '$(DB)' ./...

sbom: build ## Write a CycloneDX SBOM of each binary into build/signed; needs no network
	@mkdir -p build/signed && cyclonedx=$$(hack/tool cyclonedx-gomod) && for program in kvnode manager kvctl; do \
	  cp "bin/$$program" build/signed/ && "$$cyclonedx" bin -json -output "build/signed/$$program.cdx.json" "build/signed/$$program" || exit 1; done

sign: sbom ## Sign the binaries and their SBOMs with the SSH key in KEY=file; see docs/inside/release.md
	@test -n '$(KEY)' || { echo 'specify a key: make sign KEY=~/.ssh/id_ed25519' >&2; exit 2; }
	cd build/signed && rm -f SHA256SUMS* && sha256sum * > SHA256SUMS && ssh-keygen -Y sign -f '$(KEY)' -n file SHA256SUMS

##@ With Docker: a real Kubernetes on this machine

docker-engine: ## Install and start a Docker engine (Debian, as root); a running engine is reused
	hack/kind/engine up

kind-up: ## Start a kind cluster with three workers in three zones, or reuse it
	@hack/kind/up

kind-down: ## Delete the kind cluster
	@hack/kind/down

image: ## Build the container image for this machine's architecture; IMAGE names it
	GOOS=linux $(go_build) -o $(image_bin)/ $(programs)
	docker build --build-arg BIN=$(image_bin) --tag '$(IMAGE)' .

kind-load: kind-up image ## Build the image and load it into the kind cluster
	hack/kind/load '$(IMAGE)'

e2e: kind-load ## Run the end-to-end suite on the kind cluster; E2E_ARGS go to ginkgo
	go test ./test/e2e/framework -vet=off
	@helm=$$(hack/tool helm) && kubectl=$$(hack/kubernetes kubectl) && kind=$$(hack/tool kind) && previous=$$(hack/kind/previous '$(IMAGE)') && support=$$(hack/kind/support) && \
	KUBECONFIG='$(kind_config)' HELM="$$helm" KUBECTL="$$kubectl" KIND="$$kind" RINGKV_IMAGE='$(IMAGE)' RINGKV_PREVIOUS_IMAGE="$$previous" RINGKV_SUPPORT_IMAGE="$$support" \
	go test ./test/e2e -vet=off -count=1 -timeout '$(E2E_TIMEOUT)' -ginkgo.timeout='$(E2E_TIMEOUT)' -v -ginkgo.v -ginkgo.fail-on-empty $(if $(RINGKV_SEED),-ginkgo.seed=$(RINGKV_SEED)) $(E2E_ARGS)

e2e-long: docker-engine ## Inject faults on the kind cluster for TIME, kill the operator during 20 scale events, and test tiering at full size
	$(MAKE) e2e E2E_TIMEOUT=24h E2E_ARGS="-ginkgo.label-filter='chaos || kill || tiering' -chaos.time=$(TIME) -manager.kills=20 -tiering.long"

##@ On your own Kubernetes cluster (docs/operate/install.md)

deploy = go -C hack/release run . deploy -registry '$(REGISTRY)' $(if $(ARCHS),-archs '$(ARCHS)') $(if $(PLAIN_HTTP),-plain-http='$(PLAIN_HTTP)')

deploy: ## Push the image and the chart to REGISTRY=host/path, and install or upgrade the operator in kubectl's current context
	$(strip $(deploy) $(if $(KUBE_CONTEXT),-context '$(KUBE_CONTEXT)') $(if $(PULL_SECRET),-pull-secret '$(PULL_SECRET)') $(if $(VALUES),-values '$(VALUES)'))

push: ## Only push the image and the chart to REGISTRY=host/path
	$(strip $(deploy) -push-only)

##@ On the kind cluster, or the one that KUBECONFIG names

install: ## Install or upgrade the operator, from an IMAGE that the cluster already has or can pull
	@helm=$$(hack/tool helm) && KUBECONFIG='$(KUBECONFIG)' "$$helm" upgrade --install ringkv charts/ringkv \
	  --namespace ringkv-system --create-namespace --set image.repository='$(image_repository)' \
	  --set-string image.tag='$(image_tag)' --wait --timeout 2m

uninstall: ## Remove the operator; KVClusters and the CRDs are kept
	@helm=$$(hack/tool helm) && KUBECONFIG='$(KUBECONFIG)' "$$helm" uninstall ringkv --namespace ringkv-system
