# Everything a person types. Each target sets up what it needs first.
# The interpreter from which .venv is created. Two libraries have no build for a newer one.
PYTHON_VERSION := $(shell cat .python-version)
PYTHON ?= $(shell python$(PYTHON_VERSION) -c '' 2>/dev/null && echo python$(PYTHON_VERSION) || echo python3)
PY := .venv/bin/python
STAMP := .venv/.stamp
# What `run` and `cluster` install: the default extras, those in EXTRAS, and those added earlier.
DEFAULT_EXTRAS := analytics console mcp mqtt nats rabbitmq redis reports ssh
EARLIER_EXTRAS := $(subst +, ,$(subst .venv/.extras+,,$(wildcard .venv/.extras+*)))
RUN_EXTRAS := $(sort $(DEFAULT_EXTRAS) $(EXTRAS) $(EARLIER_EXTRAS))
EXTRAS_STAMP := .venv/.extras$(subst $() ,,$(RUN_EXTRAS:%=+%))
# A development environment has all extras, and is kept up to date as a whole.
RUN_STAMP := $(or $(wildcard $(STAMP)),$(EXTRAS_STAMP))
# Bytecode is written on first import, since compiling every module would take 200 MB more.
RUN := env -u PYTHONDONTWRITEBYTECODE $(PY)
# COMMANDS=host lets the nodes of `run` and `cluster` run shell commands. The assignment keeps an
# unrelated environment variable of that name from enabling them.
COMMANDS :=
NODE_SETTINGS := $(if $(COMMANDS),CHRONOS_DISPATCHER__COMMANDS__MODES="$(COMMANDS)")
# The assignments keep unrelated environment variables of these names from having an effect.
GROUP :=
NAMES :=
OPTIONS :=
# Without bytecode, every process that a test starts would compile all modules again.
PYTEST := env -u PYTHONDONTWRITEBYTECODE $(PY) -m tests.kit.reaper \
	$(PY) -m pytest -ra -n auto --dist loadfile --no-loadscope-reorder $(OPTIONS)
# The site generator runs in an environment of its own, so it is not in .venv or uv.lock.
MKDOCS := $(PY) -m uv tool run --from mkdocs==1.6.1 --with mkdocs-material==9.8.1 \
	--with pymdown-extensions==13.1 mkdocs

.PHONY: run setup test test-quick test-extended test-all check generate docs cluster bench torture format clean

run: $(RUN_STAMP)   ## the console with an embedded node: EXTRAS="kafka sql" adds extras, COMMANDS=host allows shell commands
	@$(NODE_SETTINGS) $(RUN) -m streamlit run app

setup: $(STAMP)     ## a .venv from the lock file; a no-op when current

define prepare_venv
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 14))' || { echo "Python $(PYTHON_VERSION) or newer is needed: uv python install $(PYTHON_VERSION)"; exit 1; }
	@echo "Setting up .venv from uv.lock (about a minute the first time) ..."
	@test -x $(PY) || $(PYTHON) -m venv .venv || { echo "the venv module is needed: apt-get install python3-venv"; exit 1; }
	@$(PY) -m pip --version >/dev/null 2>&1 || $(PY) -m ensurepip
	@$(PY) -m pip install --quiet --disable-pip-version-check "uv>=0.9"
endef

$(STAMP): uv.lock pyproject.toml
	$(prepare_venv)
	@$(PY) -m uv sync --frozen --inexact --compile-bytecode
	@touch $@

# Streamlit requires pydeck (50 MB) only for maps, and the console has none.
$(EXTRAS_STAMP): uv.lock pyproject.toml
	$(prepare_venv)
	@$(PY) -m uv sync --frozen --inexact --no-dev --no-install-package pydeck $(RUN_EXTRAS:%=--extra %)
	@touch $@

define require_test_python
	@$(PY) -V | grep -qF ' $(PYTHON_VERSION).' || { echo "The tests need Python $(PYTHON_VERSION): install it, then run make clean $@"; exit 1; }
endef

test: setup         ## every feature's main path and the cheapest other tests, which need nothing but Python
	$(require_test_python)
	@$(PYTEST) --suite=quick --group=core

test-quick: setup   ## the whole quick suite, which needs nothing but Python
	$(require_test_python)
	@$(PYTEST) --suite=quick

test-extended: setup ## real servers, browsers, installation and full-size tests: GROUP=gate or GROUP=browser runs one group
	@$(PYTEST) --suite=extended $(GROUP:%=--group=%)

test-all: test-quick test-extended ## both suites

check: setup        ## format, lint, types, import contracts, conventions and links
	@$(PY) -m ruff format --check .
	@$(PY) -m ruff check .
	@$(PY) -m mypy
	@.venv/bin/lint-imports
	@$(RUN) -m pytest --suite=check

generate: setup     ## the generated files: openapi.json, the SDK, command summaries and reference tables
	@$(RUN) -m tests.generators

docs: setup         ## the manual as a static site, in data/var/site
	@$(MKDOCS) build --config-file docs/site/mkdocs.yml
	@echo "To read it: $(PY) -m http.server --bind 127.0.0.1 --directory data/var/site"

cluster: $(RUN_STAMP) ## three nodes on loopback and the console on top
	@$(NODE_SETTINGS) $(RUN) -m app cluster

bench: setup        ## comparisons with the previous release and baselines (needs Go): NAMES="cron add" runs other benchmarks
	@$(RUN) -m $(if $(NAMES),tests.bench $(NAMES),tests.bench.compare)

torture: setup      ## nodes under faults, and whether a fire got lost: MINUTES=5 SEED=1 NODES=3 KEEP=
	@$(PY) -m tests.torture --minutes $(or $(MINUTES),5) --seed $(or $(SEED),1) \
		--nodes $(or $(NODES),3) $(if $(KEEP),--keep $(KEEP))

format: setup
	@$(PY) -m ruff format . && $(PY) -m ruff check --fix .

clean:
	@rm -rf .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache data/var/site
