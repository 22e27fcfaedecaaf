name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: 1
  DOTNET_NOLOGO: 1

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, windows-latest, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests of the public API read the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet test ActorQuorum.sln --filter 'Length!=long'
      - if: runner.os == 'Linux'
        run: pwsh build.ps1 prove coverage fresh "seed=$((GITHUB_RUN_NUMBER * 1009))"

  standalone:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: ubuntu-latest, target: native, runtime: linux-x64 }
          - { system: ubuntu-24.04-arm, target: native, runtime: linux-arm64 }
          - { system: windows-latest, target: win-x64, runtime: win-x64 }
          - { system: macos-latest, target: osx-arm64, runtime: osx-arm64 }
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    defaults:
      run:
        shell: pwsh
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: ./build.ps1 publish ${{ matrix.target }}
      - run: ./artifacts/${{ matrix.runtime }}/aq simulate --seed 1 --duration 5
      - uses: actions/upload-artifact@v6
        with:
          name: aq-${{ matrix.runtime }}
          path: |
            artifacts/${{ matrix.runtime }}/aq*
            artifacts/${{ matrix.runtime }}/THIRD-PARTY-NOTICES.txt
          if-no-files-found: error
