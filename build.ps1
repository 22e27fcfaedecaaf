#!/usr/bin/env pwsh
# Usage: ./build.ps1 [restore|build|test|test-slow|pack|run] [arguments of run]
[CmdletBinding()]
param(
    [ValidateSet('restore', 'build', 'test', 'test-slow', 'pack', 'run')]
    [string] $Target = 'build',
    [Parameter(ValueFromRemainingArguments)]
    [string[]] $Arguments = @('cluster')
)

$ErrorActionPreference = 'Stop'
Set-Location $PSScriptRoot

switch ($Target) {
    'restore' { dotnet restore ActorQuorum.sln }
    'build'   { dotnet build ActorQuorum.sln -c Release }
    'test'    { dotnet test ActorQuorum.sln }
    'test-slow' {
        $status = 0
        foreach ($project in 'EndToEnd', 'Mutants', 'Browser') {
            dotnet test "tests/ActorQuorum.${project}.Tests"
            if ($LASTEXITCODE -ne 0) { $status = 1 }
        }
        exit $status
    }
    'pack'    { dotnet pack ActorQuorum.sln -c Release -o artifacts }
    'run'     { dotnet run -c Release --project src/ActorQuorum.Cli -- @Arguments }
}

exit $LASTEXITCODE
