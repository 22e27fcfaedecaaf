# Runs the test suites of docs/internals/proof.md, and prints a table of their figures. `./build.ps1 prove` calls this script.
$ErrorActionPreference = 'Stop'
Set-Location "$PSScriptRoot/../.."

. "$PSScriptRoot/prove-platforms.ps1"

$aq = 'src/ActorQuorum.Cli/bin/Debug/net11.0/aq.dll'
$searches = 'tests/Randomized/ActorQuorum.PropertyTests/bin/Debug/net11.0/ActorQuorum.PropertyTests.dll'
$explorer = 'tests/Randomized/ActorQuorum.Explorer/bin/Debug/net11.0/ActorQuorum.Explorer.dll'
$now = [DateTimeOffset]::UtcNow.ToUnixTimeSeconds()
$runs = "artifacts/proofs/$now"
$chaos = "$runs/driver/ActorQuorum.Chaos.dll"
$seeds = '\d+ of \d+ seeds \(\S+\)( under pressure)?|\d+ (faults|full stores|retried writes|values repaired|masterships)'
$raftBugs = 'ElectionBugs|ReplicationBugs|MembershipBugs|ReadBugs|SnapshotBugs|StorageBugs|ExplorerBugs|ControlTests'

# Arguments such as seed=7 are the options of some suites. With a number of seeds, the time of `pressure` has no default limit.
$options = @{}
foreach ($argument in $args -like '*=*') {
    $option, $value = $argument -split '=', 2
    if ($option -notin 'seed', 'seeds', 'minutes', 'cuts', 'aq') { throw "There is no option '$option'. Use seed, seeds, minutes, cuts or aq." }
    $options[$option] = $value
}

$firstSeed = $options['seed'] ?? 1
$seedCount = $options['seeds'] ?? [int]::MaxValue
function Get-Seeds([int] $Count) { "$firstSeed..$([int]$firstSeed + ($options['seeds'] ?? $Count) - 1)" }
$moveSeeds = Get-Seeds 100
$lastClientSeed = [int]$firstSeed + ($options['seeds'] ?? 500) - 1
$minutes = $options['minutes'] ?? ($options['seeds'] ? [int]::MaxValue : 30)
$pressed = $options['aq'] ?? "$runs/native/aq"

# Each suite consists of the arguments of dotnet, and a pattern for the figures in its output.
$proofs = [ordered]@{
    bugs     = ('test', 'tests/Randomized/ActorQuorum.Mutants.Tests', '--no-build'), '(Failed|Passed): +\d+'
    raftbugs = ('test', 'tests/Randomized/ActorQuorum.Mutants.Tests', '--no-build', '--filter', $raftBugs), '(Failed|Passed): +\d+'
    somebugs = ('test', 'tests/Randomized/ActorQuorum.Mutants.Tests', '--no-build', '--environment', "ACTORQUORUM_BUG_PART=$firstSeed"),
        '(Failed|Passed): +\d+'
    coverage = ($searches, 'coverage'), '^\w+: [\d.]+ %'
    mutations = ($searches, 'mutations', $firstSeed), '^found: .*'
    storm    = ($searches, 'storm', $firstSeed, ($options['seeds'] ?? 100)), '^\d+ of \d+ seeds.*'
    sweeps   = ('test', 'ActorQuorum.sln', '--no-build', '--filter', 'Length=long'), '(Failed|Passed): +\d+'
    systems  = ('test', 'tests/EndToEnd/ActorQuorum.EndToEnd.Tests', '--no-build', '--filter', 'Length=long|Length=medium'),
        '(Failed|Passed|Skipped): +\d+'
    native   = ('test', 'tests/EndToEnd/ActorQuorum.EndToEnd.Tests', '--no-build', '--filter', 'Length!=long',
        '--environment', "NATIVE_AQ=$PWD/$runs/native/aq"), '(Failed|Passed|Skipped): +\d+'
    aot      = ('publish', 'samples/Shop', '-c', 'Release', '--use-current-runtime', '-p:Native=true', '-p:TrimmerSingleWarn=false',
        '-o', "$runs/shop"), 'IL\d{4}'
    aotjobs  = ('publish', 'samples/JobQueue', '-c', 'Release', '--use-current-runtime', '-p:Native=true', '-p:TrimmerSingleWarn=false',
        '-o', "$runs/jobs"), 'IL\d{4}'
    moves    = ('test', 'tests/EndToEnd/ActorQuorum.EndToEnd.Tests', '--no-build', '--filter', 'SeededMoveTests',
        '--environment', "MOVE_SEEDS=$moveSeeds"), '(Failed|Passed|Skipped): +\d+'
    copies   = ('test', 'tests/Unit/ActorQuorum.AkkaHosting.Tests', '--no-build', '--filter', 'Any_rows_return_unchanged',
        '--environment', "MOVE_SEEDS=$moveSeeds"), '(Failed|Passed|Skipped): +\d+'
    hosts    = ('test', 'tests/Unit/ActorQuorum.AkkaHosting.Tests', '--no-build', '--filter', 'Whatever_is_healthy',
        '--environment', "ACTORQUORUM_SEEDS=$moveSeeds"), '(Failed|Passed|Skipped): +\d+'
    etcd     = ('test', 'tests/EndToEnd/ActorQuorum.EndToEnd.Tests', '--no-build', '--filter', 'IndexFileCallsTests',
        '--environment', "MOVE_SEEDS=$moveSeeds"), '(Failed|Passed|Skipped): +\d+'
    fresh    = ($searches, 'new', ($options['seed'] ?? $now)), '^\d+ of \d+ seeds.*'
    explore  = ($explorer, 'long', $firstSeed), '^\d+ of \d+ searches.*'
    someexplore = ($explorer, 'short', $firstSeed), '^\d+ of \d+ searches.*'
    raft     = ($aq, 'simulate', '--seeds', (Get-Seeds 500)), $seeds
    journal  = ($aq, 'simulate', '--runs', 'journal', '--seeds', (Get-Seeds 300)), '\d+ of \d+ seeds \(\S+\)|\d+ (moves|erasures|restores)'
    sick     = ($aq, 'simulate', '--runs', 'sick', '--seeds', (Get-Seeds 300)), '\d+ of \d+ seeds \(\S+\)|\d+ x \w+'
    client   = ('run', '--no-build', '--project', 'tests/Randomized/ActorQuorum.ClientSimulation', '--', $firstSeed, $lastClientSeed), '^\d+ of \d+ seeds.*'
    proxies  = ('test', 'tests/EndToEnd/ActorQuorum.EndToEnd.Tests', '--no-build', '--filter', 'ProxyTests'), '(Failed|Passed|Skipped): +\d+'
    constant = ($aq, 'simulate', '--protocol', 'constant', '--seeds', (Get-Seeds 1500), '--duration', 20), $seeds
    fuzz     = ('run', '--no-build', '--project', 'tests/Randomized/ActorQuorum.Fuzz.Tests', '--', 200000), '(?<=^\| )[^|]+ \| \d+(?= \|)'
    akka     = ($chaos, 'long', "$runs/akka", 1, 2, 8), '^(faults|members downed and ended|violations): .*'
    bank     = ($chaos, 'bank', "$runs/bank", 1, 8, 'samples/Bank/bin/Debug/net11.0/Bank.dll'), '^(faults|transfers \w+|money .*): .*'
    growth   = ($chaos, 'bank', "$runs/growth", $firstSeed, 6, 'samples/Bank/bin/Debug/net11.0/Bank.dll', $aq),
        '^(faults|transfers \w+|money .*|journal): .*'
    sql      = ($chaos, 'sql', "$runs/sql", $firstSeed, ($options['minutes'] ?? 10), $aq),
        '^(kills|pauses|erasures|restores [\w ]+|exact totals|violation|skipped): .*'
    pressure = ($chaos, 'pressure', "$runs/pressure", $firstSeed, $seedCount, $minutes, $pressed), '^(seeds|failed|gets|deletes): .*'
    power    = ($chaos, 'power', "$runs/power", $firstSeed, ($options['cuts'] ?? 200), $pressed), '^(cuts|failed|skipped): .*'
    windows  = (($chaos, 'windows', "$runs/windows", "$runs/wine", 'tests/EndToEnd/WineRunner/failures.txt') + (Get-DefaultSuite)),
        '^(cluster|tests|failed|skipped): .*'
    arm      = ($chaos, 'arm', "$runs/arm", "$runs/arm64/aq", $pressed), '^(cluster|failed|skipped): .*'
}

$names = @($args | Where-Object { $_ -ne 'no-build' -and $_ -notlike '*=*' })
if (-not $names) { $names = @($proofs.Keys | Where-Object { $_ -notin 'fresh', 'raftbugs', 'somebugs', 'someexplore' }) }
foreach ($name in $names) {
    if (-not $proofs.Contains($name)) { throw "There is no proof '$name'. Use $($proofs.Keys -join ', ')." }
}

$table = '', '| proof | result | figures |', '| --- | --- | --- |'
foreach ($name in $names) {
    if (-not ($obstacle = Find-Obstacle $name)) { continue }
    $table += "| $name | skipped | $obstacle |"
    $names = @($names -ne $name)
}

$pressing = @($names | Where-Object { $_ -in 'pressure', 'power', 'arm' })
if ($names -contains 'pressure' -and -not $IsLinux) { throw 'The proof `pressure` needs Linux, because it mounts a tmpfs for each node.' }
if ($options['aq'] -and -not (Test-Path $pressed -PathType Leaf)) { throw "There is no program $pressed." }

if ($args -notcontains 'no-build' -and $names.Count -gt $pressing.Count) {
    dotnet build ActorQuorum.sln
    if ($LASTEXITCODE -ne 0) { exit 1 }
}

# Twenty members share the machine, so they are precompiled.
if (@($names | Where-Object { $_ -in 'akka', 'bank', 'growth', 'sql', 'windows' }) -or $pressing) {
    dotnet publish tests/EndToEnd/ActorQuorum.Chaos -c Release --use-current-runtime --no-self-contained -p:PublishReadyToRun=true -o "$runs/driver"
    if ($LASTEXITCODE -ne 0) { exit 1 }
}

if ($names -contains 'native' -or ($pressing -and -not $options['aq'])) {
    dotnet publish src/ActorQuorum.Cli -c Release --use-current-runtime -p:Standalone=true -p:Native=true -o "$runs/native"
    if ($LASTEXITCODE -ne 0) { exit 1 }
}

foreach ($name in $names) {
    Get-PlatformBuild $name $runs | ForEach-Object {
        dotnet @_
        if ($LASTEXITCODE -ne 0) { exit 1 }
    }
}

$status = 0
foreach ($name in $names) {
    $arguments, $pattern = $proofs[$name]
    Write-Output "dotnet $arguments"
    $lines = @()
    dotnet @arguments | Tee-Object -Variable lines
    $hasRun = $arguments[0] -ne 'test' -or ($lines -match 'Passed: +[1-9]' -and -not ($lines -match 'Skipped: +[1-9]'))
    $result = if ($LASTEXITCODE -eq 0 -and $hasRun) { 'passed' }
        elseif ($LASTEXITCODE -eq 3 -and $lines -match '^skipped: ') { 'skipped' }
        else { $status = 1; 'FAILED' }
    $figures = $lines | ForEach-Object { [regex]::Matches($_, $pattern) } | ForEach-Object { $_.Value -replace ' \|', ':' }
    $table += "| $name | $result | $($figures -join ', ') |"
}

Write-Output $table
exit $status
