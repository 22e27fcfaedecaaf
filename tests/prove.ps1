# Runs the proofs of docs/internals/proof.md, and prints a table of their figures. `./build.ps1 prove` calls this script.
$ErrorActionPreference = 'Stop'
Set-Location "$PSScriptRoot/.."

$aq = 'src/ActorQuorum.Cli/bin/Debug/net10.0/aq.dll'
$now = [DateTimeOffset]::UtcNow.ToUnixTimeSeconds()
$runs = "artifacts/proofs/$now"
$chaos = "$runs/driver/ActorQuorum.Chaos.dll"
$seeds = '\d+ of \d+ seeds \(\S+\)( under pressure)?|\d+ (faults|full stores|repeated writes|values healed|masterships)'

# Each proof is the arguments of dotnet, and a pattern for the figures in its output.
$proofs = [ordered]@{
    bugs     = ('test', 'tests/ActorQuorum.Mutants.Tests', '--no-build'), '(Failed|Passed): +\d+'
    sweeps   = ('test', 'ActorQuorum.sln', '--no-build', '--filter', 'Length=long'), '(Failed|Passed): +\d+'
    systems  = ('test', 'tests/ActorQuorum.EndToEnd.Tests', '--no-build', '--filter', 'Length=long'), '(Failed|Passed|Skipped): +\d+'
    native   = ('test', 'tests/ActorQuorum.EndToEnd.Tests', '--no-build', '--filter', 'Length!=long',
        '--environment', "NATIVE_AQ=$PWD/$runs/native/aq"), '(Failed|Passed|Skipped): +\d+'
    fresh    = ($aq, 'simulate', '--seeds', "$($now * 1000)..$($now * 1000 + 9)"), $seeds
    raft     = ($aq, 'simulate', '--seeds', '1..500'), $seeds
    constant = ($aq, 'simulate', '--protocol', 'constant', '--seeds', '1..1500', '--duration', 20), $seeds
    fuzz     = ('run', '--no-build', '--project', 'tests/ActorQuorum.Fuzz.Tests', '--', 200000), '(?<=^\| )[^|]+ \| \d+(?= \|)'
    akka     = ($chaos, 'long', "$runs/akka", 1, 2, 8), '^(faults|members downed and ended|violations): .*'
    bank     = ($chaos, 'bank', "$runs/bank", 1, 8, 'samples/Bank/bin/Debug/net10.0/Bank.dll'), '^(faults|transfers \w+|money .*): .*'
}

$names = @($args | Where-Object { $_ -ne 'no-build' })
if (-not $names) { $names = @($proofs.Keys | Where-Object { $_ -ne 'fresh' }) }
foreach ($name in $names) {
    if (-not $proofs.Contains($name)) { throw "There is no proof '$name'. Use $($proofs.Keys -join ', ')." }
}

if ($args -notcontains 'no-build') {
    dotnet build ActorQuorum.sln
    if ($LASTEXITCODE -ne 0) { exit 1 }
}

# Twenty members share the machine, so they are precompiled.
if ($names -contains 'akka' -or $names -contains 'bank') {
    dotnet publish tests/ActorQuorum.Chaos -c Release --use-current-runtime --no-self-contained -p:PublishReadyToRun=true -o "$runs/driver"
    if ($LASTEXITCODE -ne 0) { exit 1 }
}

if ($names -contains 'native') {
    dotnet publish src/ActorQuorum.Cli -c Release --use-current-runtime -p:Standalone=true -p:Native=true -o "$runs/native"
    if ($LASTEXITCODE -ne 0) { exit 1 }
}

$status = 0
$table = '', '| proof | result | figures |', '| --- | --- | --- |'
foreach ($name in $names) {
    $arguments, $pattern = $proofs[$name]
    Write-Output "dotnet $arguments"
    $lines = @()
    dotnet @arguments | Tee-Object -Variable lines
    $hasRun = $arguments[0] -ne 'test' -or ($lines -match 'Passed: +[1-9]' -and -not ($lines -match 'Skipped: +[1-9]'))
    $result = if ($LASTEXITCODE -eq 0 -and $hasRun) { 'passed' } else { $status = 1; 'FAILED' }
    $figures = $lines | ForEach-Object { [regex]::Matches($_, $pattern) } | ForEach-Object { $_.Value -replace ' \|', ':' }
    $table += "| $name | $result | $($figures -join ', ') |"
}

Write-Output $table
exit $status
