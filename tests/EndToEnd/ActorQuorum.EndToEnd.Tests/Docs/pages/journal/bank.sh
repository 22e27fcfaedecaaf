# shellcheck shell=bash
transfer_returns() {
  curl --retry 60 --retry-delay 1 -w '%{http_code}' -X PUT "127.0.0.1:5001/accounts/ann/transfers/$2" | grep -x "$1" || fail "$*"
}

output=$(binaries)
replace 'dotnet run --project samples/Bank' "dotnet '$(repository)/samples/Bank/bin/${output##*/bin/}Bank.dll'"
start Bank.dll bank 'n3 is starting'
replace '--retry 20' '--retry 100 --retry-delay 1'
run 5001 accepted
run 5002 accepted
run 5003 '"balance":700'
transfer_returns 409 'rent-may?to=bob&amount=1'
transfer_returns 422 'car?to=bob&amount=701'
transfer_returns 400 'gift?to=bob&amount=-1'
