# Builds the manual and the reference of the public API into artifacts/site. A broken link fails the build.
$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true
Set-Location "$PSScriptRoot/../.."
$root = "$PWD"
$stage = 'artifacts/site-source'

function Get-RepositoryPath([string] $Path) {
    [IO.Path]::GetRelativePath($root, $Path).Replace('\', '/')
}

function Write-Staged([string] $Name, [string[]] $Lines) {
    New-Item "$stage/$Name" -Force -Value (($Lines -join "`n") + "`n") | Out-Null
}

# The site has a copy of each linked source file, as text. A link to a folder keeps only its words.
function Convert-Link([string] $Page, [Text.RegularExpressions.Match] $Link) {
    $text, $target, $anchor = $Link.Groups[1..3].Value
    $path = Get-RepositoryPath (Join-Path $root $Page '..' $target)
    $toRoot = '../' * ($Page.Split('/').Count - 1)
    if ($path -eq 'README.md') { return "[$text](${toRoot}index.md$anchor)" }
    if ($path -in $pages -or $path -like 'docs/images/*' -or -not (Test-Path $path)) { return $Link.Value }
    if (Test-Path $path -PathType Container) { return $text }
    $copy = "files/$($path.TrimStart('.')).txt"
    Write-Staged $copy ([char]0xFEFF + (Get-Content $path -Raw))
    "[$text]($toRoot$copy)"
}

Remove-Item $stage, artifacts/site -Recurse -Force -ErrorAction Ignore
New-Item $stage -ItemType Directory | Out-Null
Copy-Item docs/site/docfx.json, docs/site/theme $stage -Recurse
$pages = @(Get-ChildItem *.md) + @(Get-ChildItem docs -Recurse -Filter *.md) | ForEach-Object { Get-RepositoryPath $_ }
foreach ($page in $pages) {
    $text = (Get-Content $page -Raw) -replace '\[([^\[\]]+)\]\(([^)#:\s]+)(#[^)]*)?\)', { Convert-Link $page $_ }
    Write-Staged ($page -eq 'README.md' ? 'index.md' : $page) $text
}

Copy-Item docs/images "$stage/docs" -Recurse
Copy-Item src/Packaging/icon.png $stage

# The navigation follows the tables of the manual's first page.
$contents = switch -Regex -File docs/README.md {
    '^\| ([\w. ]+) \| \|' { "- name: $($Matches[1])", '  items:' }
    '^\| \[(.+?)\]\((.+?)\)' { "  - { name: `"$($Matches[1].Replace('`', ''))`", href: $($Matches[2]) }" }
}
Write-Staged docs/toc.yml $contents
Write-Staged toc.yml @(
    '- { name: Manual, href: docs/, topicHref: docs/README.md }'
    '- { name: API, href: api/ }'
    '- { name: Changelog, href: CHANGELOG.md }'
)

dotnet build docs/site/Libraries.csproj -c Release
Copy-Item docs/site/bin/Release/net11.0 "$stage/libraries" -Recurse
dotnet tool restore
dotnet docfx "$stage/docfx.json" --warningsAsErrors
Write-Output 'To read it, run: dotnet docfx serve artifacts/site'
