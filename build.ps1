#!/usr/bin/env pwsh
# Usage: ./build.ps1 [restore|build|test|test-slow|pack|docs]
#        ./build.ps1 release [a sysroot with glibc 2.28; default: download one from conda-forge]
#        ./build.ps1 publish [native, or a runtime identifier, such as linux-arm64; default: this machine's]
#        ./build.ps1 prove [names of runs in docs/internals/soak-tests.md and proof.md; default: all long runs] [no-build]
#        ./build.ps1 prove pressure [seed=FIRST] [seeds=COUNT] [minutes=30] [aq=PATH]
#        ./build.ps1 prove power [seed=1] [cuts=200] [aq=PATH]
#        ./build.ps1 run [arguments of aq; default: cluster]
[CmdletBinding()]
param(
    [ValidateSet('restore', 'build', 'test', 'test-slow', 'prove', 'pack', 'docs', 'release', 'publish', 'run')]
    [string] $Target = 'build',
    [Parameter(ValueFromRemainingArguments)]
    [string[]] $Arguments = @()
)

$ErrorActionPreference = 'Stop'
Set-Location $PSScriptRoot

switch ($Target) {
    'restore' { dotnet restore ActorQuorum.sln }
    'build'   { dotnet build ActorQuorum.sln -c Release -p:RunAnalyzers=true }
    'test'    { dotnet test ActorQuorum.sln }
    'test-slow' {
        dotnet test ActorQuorum.sln --filter 'Length=medium|Length=long'
        $status = $LASTEXITCODE
        foreach ($project in 'Formats', 'EndToEnd', 'Mutants', 'Browser') {
            dotnet test (Resolve-Path "tests/*/ActorQuorum.${project}.Tests").Path
            if ($LASTEXITCODE -ne 0) { $status = 1 }
        }
        exit $status
    }
    'prove'   { ./tests/Scripts/prove.ps1 @Arguments }
    'pack'    { dotnet pack ActorQuorum.sln -c Release -o artifacts }
    'docs'    { ./docs/site/build.ps1 }
    'release' { ./src/Packaging/release.ps1 @Arguments }
    'publish' {
        if ($Arguments.Count -gt 1) { throw 'publish takes the word native or one runtime identifier, such as linux-arm64 or win-x64.' }
        $project = 'src/ActorQuorum.Cli'
        $isNative = $Arguments -contains 'native'
        $runtime = if ($Arguments -and -not $isNative) { $Arguments[0] }
            else { dotnet msbuild $project -getProperty:NETCoreSdkPortableRuntimeIdentifier }
        dotnet publish $project -c Release -r $runtime -p:Standalone=true "-p:Native=$isNative" -o "artifacts/$runtime"
    }
    'run' {
        if (-not $Arguments) { $Arguments = @('cluster') }
        dotnet run -c Release --project src/ActorQuorum.Cli -- @Arguments
    }
}

exit $LASTEXITCODE
