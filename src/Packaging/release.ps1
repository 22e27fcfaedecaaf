# Makes the files of a release in artifacts/release, and tries them as a new user would. It publishes nothing.
$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true
Set-Location "$PSScriptRoot/../.."
if (-not $IsLinux) { throw 'Make a release on Linux, because its tool package has a native aq for Linux.' }

$tool = 'src/ActorQuorum.Cli'
$version = dotnet msbuild $tool -getProperty:Version
$runtime = dotnet msbuild $tool -getProperty:NETCoreSdkPortableRuntimeIdentifier
if ((Get-Content CHANGELOG.md) -notcontains "## $version") { throw "CHANGELOG.md has no section for $version. Add one." }
if ($env:GITHUB_REF_TYPE -eq 'tag' -and $env:GITHUB_REF_NAME -ne "v$version") {
    throw "The tag is $env:GITHUB_REF_NAME, but Directory.Build.props has the version $version. Make them agree."
}

# The folder gets its final name only after the trial, so a failed run leaves nothing to publish.
$files = "$PWD/artifacts/release-untried"
$unpacked = 'artifacts/release-tool'
Remove-Item artifacts/release, $files, $unpacked -Recurse -Force -ErrorAction Ignore

dotnet pack ActorQuorum.sln -c Release -o $files -p:ContinuousIntegrationBuild=true
./docs/site/build.ps1
tar -czf "$files/manual-$version.tar.gz" -C artifacts site

# The standalone aq is the native program of the tool's package.
[IO.Compression.ZipFile]::ExtractToDirectory("$files/aq.$runtime.$version.nupkg", "$PWD/$unpacked")
if (Get-ChildItem $unpacked -Recurse -Filter aq.dll) { throw 'aq is not native. Install gcc, binutils and the headers of the C library.' }
$program = Get-ChildItem $unpacked -Recurse -File -Filter aq
chmod +x $program
tar -czf "$files/aq-$version-$runtime.tar.gz" LICENSE -C $program.DirectoryName aq THIRD-PARTY-NOTICES.txt

$sums = Get-ChildItem $files | ForEach-Object { "$((Get-FileHash $_).Hash.ToLowerInvariant())  $($_.Name)" }
Set-Content "$files/SHA256SUMS" $sums

./tests/Scripts/try-release.ps1 $files $version
Move-Item $files artifacts/release
Write-Output "Version $version is in artifacts/release."
