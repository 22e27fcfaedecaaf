# Makes the files of a release in artifacts/release, and tries them as a new user would. It publishes nothing.
[CmdletBinding()]
param([string] $Sysroot)

$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true
Set-Location "$PSScriptRoot/../.."
if (-not $IsLinux) { throw 'Make a release on Linux, because its tool package has a native aq for Linux.' }

# The glibc of RHEL 8. A native program needs the glibc that it was linked against, or a newer one.
$glibc = '2.28'
$tool = 'src/ActorQuorum.Cli'
$version = dotnet msbuild $tool -getProperty:Version
$runtime = dotnet msbuild $tool -getProperty:NETCoreSdkPortableRuntimeIdentifier
if ((Get-Content CHANGELOG.md) -notcontains "## $version") { throw "CHANGELOG.md has no section for $version. Add one." }
if ($env:GITHUB_REF_TYPE -eq 'tag' -and $env:GITHUB_REF_NAME -ne "v$version") {
    throw "The tag is $env:GITHUB_REF_NAME, but Directory.Build.props has the version $version. Make them agree."
}

if (-not (Get-Command gcc -ErrorAction Ignore)) { throw 'gcc is missing. Install gcc, binutils and the headers of the C library.' }
if (-not $Sysroot) { $Sysroot = ./src/Packaging/install-sysroot.ps1 $glibc }
if (-not (Test-Path "$Sysroot/usr/lib64/libc.so")) { throw "$Sysroot has no usr/lib64/libc.so. Pass a sysroot with glibc $glibc." }
$Sysroot = Convert-Path $Sysroot

# The folder gets its final name only after the trial, so a failed run leaves nothing to publish.
$files = "$PWD/artifacts/release-untried"
$unpacked = 'artifacts/release-unpacked'
Remove-Item artifacts/release, $files, $unpacked -Recurse -Force -ErrorAction Ignore

# MSBuild does not link again when only the sysroot has changed. The linker is gcc, because clang may expect GCC's files in the sysroot.
Remove-Item "$tool/bin/Release/*/$runtime/native" -Recurse -Force -ErrorAction Ignore
dotnet pack ActorQuorum.sln -c Release -o $files -p:ContinuousIntegrationBuild=true "-p:SysRoot=$Sysroot" -p:CppCompilerAndLinker=gcc
foreach ($package in Get-ChildItem $files -Filter *.nupkg) {
    [IO.Compression.ZipFile]::ExtractToDirectory($package.FullName, "$PWD/$unpacked/$($package.BaseName)")
}

# The standalone aq is the native program of the tool's package.
$native = "$unpacked/aq.$runtime.$version"
if (Get-ChildItem $native -Recurse -Filter aq.dll) { throw 'aq is not native. Install gcc, binutils and the headers of the C library.' }
bash src/Packaging/check-glibc.sh $glibc $unpacked
$program = Get-ChildItem $native -Recurse -File -Filter aq
chmod +x $program
tar -czf "$files/aq-$version-$runtime.tar.gz" --owner=0 --group=0 LICENSE config/actorquorum.service config/alerts.yml `
    -C $program.DirectoryName aq THIRD-PARTY-NOTICES.txt

./docs/site/build.ps1
tar -czf "$files/manual-$version.tar.gz" -C artifacts site

$sums = Get-ChildItem $files | ForEach-Object { "$((Get-FileHash $_).Hash.ToLowerInvariant())  $($_.Name)" }
Set-Content "$files/SHA256SUMS" $sums

./tests/Scripts/try-release.ps1 $files $version
Move-Item $files artifacts/release
Write-Output "Version $version is in artifacts/release."
