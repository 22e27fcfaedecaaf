name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: 1
  DOTNET_NOLOGO: 1

jobs:
  prove:
    strategy:
      fail-fast: false
      matrix:
        proofs: [raft, constant sick, journal, client, storm hosts, coverage fresh, bugs, fuzz aot aotjobs, akka bank growth, sql, pressure]
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v6
        with:
          # Tests read and build earlier releases.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - if: matrix.proofs == 'sql'
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends postgresql
      # The proofs with real processes make their own namespaces.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: pwsh build.ps1 prove ${{ matrix.proofs }} "seed=$((GITHUB_RUN_NUMBER * 2003))"
