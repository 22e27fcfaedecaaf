# Installs conda-forge's sysroot with the given glibc into artifacts, unless it is already there, and returns its path.
param([Parameter(Mandatory)] [string] $Glibc)

$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true
$machine = uname -m
$prefix = [IO.Path]::GetFullPath("$PSScriptRoot/../../artifacts/glibc-$Glibc")
$sysroot = "$prefix/$machine-conda-linux-gnu/sysroot"
if (Test-Path $sysroot) { return $sysroot }

$installer = Get-Command micromamba, conda -CommandType Application -ErrorAction Ignore | Select-Object -First 1
if (-not $installer) {
    throw "A release is linked against glibc $Glibc. Install micromamba or conda, which can download it, or pass a sysroot that has it: " +
        './build.ps1 release SYSROOT'
}

$package = $machine -eq 'x86_64' ? 'sysroot_linux-64' : "sysroot_linux-$machine"
& $installer create --yes --quiet --prefix $prefix --override-channels --channel conda-forge "$package=$Glibc" | Out-Host
$sysroot
