# shellcheck shell=bash
skip Fuzz.Tests 'it needs a release build and takes minutes'
skip 'dotnet publish' 'it changes the clone'
skip 'long artifacts' 'it takes half an hour, and ChaosRunTests covers it'
skip 'bank-run' 'it takes minutes, and BankTests covers it'
