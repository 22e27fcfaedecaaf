name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: 1
  DOTNET_NOLOGO: 1

jobs:
  build:
    # The image's own glibc does not matter, because the release links against a sysroot, which it downloads with the image's conda.
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          # Tests read and build earlier releases.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet test ActorQuorum.sln --filter 'Length!=long'
      - run: PATH="$PATH:$CONDA/bin" pwsh build.ps1 release
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error

  # A published package cannot be taken back, so a person publishes the draft and its packages.
  draft:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag --notes 'CHANGELOG.md lists the changes.'
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
