# shellcheck shell=bash
skip 'dotnet test' "it runs the reader's own test project"
