# Installs the files of a release in an empty folder, and runs the README's commands, its program and its test with them.
param([Parameter(Mandatory)] [string] $Files, [Parameter(Mandatory)] [string] $Version)

$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true
$root = Resolve-Path "$PSScriptRoot/../.."
$Files = Resolve-Path $Files
$nodes = [Collections.Generic.List[Diagnostics.Process]]::new()

function Get-Block([string] $Language) {
    [regex]::Matches((Get-Content "$root/README.md" -Raw), '(?ms)^```' + $Language + '\r?\n(.*?)^```') |
        ForEach-Object { $_.Groups[1].Value }
}

function Assert-Output([string] $Pattern, [object[]] $Output) {
    Write-Output $Output
    if ("$Output" -notmatch $Pattern) { throw "The output lacks '$Pattern'." }
}

# The nodes are the standalone file, and the client is the installed tool.
function Invoke-Tour {
    switch -Regex ((Get-Block sh) -split '\r?\n' -replace ' +#.*') {
        '^aq (run .*) &$' {
            $nodes.Add((Start-Process "$PWD/aq" $Matches[1] -PassThru -RedirectStandardOutput "n$($nodes.Count + 1).log"))
        }
        '^aq (.*[^&])$' { & tools/aq ($Matches[1] -split ' ') }
        '^kill ' {
            $elections = Select-String 'n(\d) Candidate → Leader term (\d+)' n?.log | ForEach-Object Matches
            $newest = $elections | Sort-Object { [int]$_.Groups[2].Value } -Bottom 1
            $nodes[[int]$newest.Groups[1].Value - 1].Kill()
        }
    }
}

# The tour must not write to any other cluster.
$ports = [regex]::Matches((Get-Content "$root/config/cluster.conf" -Raw), ':(\d+)"') | ForEach-Object { [int]$_.Groups[1].Value }
$listeners = [Net.NetworkInformation.IPGlobalProperties]::GetIPGlobalProperties().GetActiveTcpListeners()
$used = $listeners.Port | Where-Object { $_ -in $ports + 2379 }
if ($used) { throw "Another program listens on the tour's ports: $used. Stop it." }
$settings = Get-ChildItem env: | Where-Object Name -Match '^(AQ|ACTORQUORUM|ETCDCTL)_'
if ($settings) { throw "These variables could change the tour: $($settings.Name). Unset them." }

$folder = [IO.Directory]::CreateTempSubdirectory('actorquorum-release-').FullName
$usualPackages = $env:NUGET_PACKAGES
Push-Location $Files
try {
    sha256sum --check --quiet SHA256SUMS
    Set-Location $folder

    # NuGet's cache can have an earlier build with the same version.
    $env:NUGET_PACKAGES = "$folder/packages"
    Set-Content nuget.config '<configuration />'
    dotnet nuget add source $Files --name release --configfile nuget.config
    dotnet tool install aq --version $Version --tool-path tools
    tar -xzf (Get-Item "$Files/aq-*.tar.gz")
    foreach ($file in 'LICENSE', 'THIRD-PARTY-NOTICES.txt', 'config/actorquorum.service', 'config/alerts.yml') {
        if (-not (Test-Path $file)) { throw "The archive of aq lacks $file. Add it in src/Packaging/release.ps1." }
    }

    New-Item tests -ItemType Directory | Out-Null
    Copy-Item "$root/config/*.conf" config
    Assert-Output 'hello$' (Invoke-Tour)
    Assert-Output '→ Leader.*→ Leader' (Select-String '→ Leader' n?.log -Raw)

    dotnet new console -o program
    dotnet add program package ActorQuorum --version $Version
    Set-Content program/Program.cs (Get-Block csharp)
    Assert-Output 'The report is done, and the leader is n1.' (dotnet run --project program)

    Get-ChildItem "$root/samples/PartitionTests" -File | Copy-Item -Destination tests
    Set-Content tests/PartitionTests.csproj (Get-Content tests/PartitionTests.csproj).Replace('*-*', $Version)
    Assert-Output 'Failed: +0, Passed: +[1-9]' (dotnet test tests)
}
finally {
    foreach ($node in $nodes) {
        $node.Kill()
        $node.WaitForExit()
    }

    $env:NUGET_PACKAGES = $usualPackages
    Pop-Location
    Remove-Item $folder -Recurse -Force
}
