# Functions for the test suites power, windows and arm. tests/Scripts/prove.ps1 includes this file.

# Returns why this machine cannot run a suite, or nothing.
function Find-Obstacle([string] $Name) {
    $programs = switch ($Name) {
        power { 'mkfs.ext4', 'mkfs.xfs', 'strace' }
        windows { 'wine', 'wineserver' }
        arm { 'qemu-aarch64' }
    }
    if (-not $programs) { return }
    if (-not $IsLinux) { return 'it needs Linux' }
    $missing = @($programs) + 'unshare', 'ip' | Where-Object { -not (Get-Command $_ -ErrorAction Ignore) }
    if ($missing) { return "it needs $($missing -join ' and ')" }
    if ($Name -eq 'power' -and (id -u) -ne '0') { return 'only root can mount an image' }
    if ($Name -ne 'power' -and (uname -m) -ne 'x86_64') { return 'it needs an x64 machine' }
    [string[]] $user = $Name -eq 'power' ? '--mount' : '--map-root-user'
    unshare @user --net --pid --fork --mount-proc true 2>$null
    if ($LASTEXITCODE -ne 0) { return 'it needs Linux namespaces' }
    if ($Name -ne 'arm') { return }
    $missing = 'libc.so.6', 'libstdc++.so.6', 'libssl.so.3', 'libcrypto.so.3' |
        Where-Object { -not (Test-Path "/usr/aarch64-linux-gnu/lib/$_") }
    if ($missing) { return "it needs $($missing -join ' and ') for ARM64 in /usr/aarch64-linux-gnu/lib" }
}

# Returns the arguments of dotnet that build a suite's programs in a folder, one array for each call.
function Get-PlatformBuild([string] $Name, [string] $Folder) {
    # A single file does not load under Wine. Without precompiled code, an emulated node needs minutes to start.
    $publish = 'publish', 'src/ActorQuorum.Cli', '-c', 'Release', '--self-contained', '-p:PublishReadyToRun=true'
    if ($Name -eq 'arm') { , ($publish + '-r', 'linux-arm64', '-o', "$Folder/arm64") }
    if ($Name -ne 'windows') { return }
    , ($publish + '-r', 'win-x64', '-o', "$Folder/wine/aq")
    , ('build', 'tests/EndToEnd/WineRunner', "-p:DotnetRoot=$PWD/$Folder/wine/runtime", '-o', "$Folder/wine/runner")
}

# Returns the assemblies of `dotnet test ActorQuorum.sln`.
function Get-DefaultSuite {
    Get-Item tests/*/*.Tests | Where-Object Name -NotMatch 'Formats|EndToEnd|Mutants|Browser' |
        ForEach-Object { "tests/$($_.Parent.Name)/$($_.Name)/bin/Debug/net11.0/$($_.Name).dll" }
}
