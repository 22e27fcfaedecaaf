# shellcheck shell=bash
# Preparations that the setups in pages/journal share.

# Prints a line of an export, as the application of docs/journal/persistence.md would store the event.
# Usage: event_line ID SEQUENCE-NUMBER TYPE AMOUNT
event_line() {
  echo "{\"persistence_id\":\"$1\",\"sequence_nr\":$2,\"timestamp\":\"$(date -u +%FT%TZ)\",\"tags\":[\"deposits\"],\"writer\":\"setup\"," \
    "\"manifest\":\"\",\"serializer_id\":1,\"serializer_manifest\":\"\"," \
    "\"payload\":{\"\$id\":\"1\",\"\$type\":\"$3\",\"Amount\":{\"\$\":\"I$4\"}}}"
}

# Stores two deposits of alice and one of bob. The argument is the assembly of the class Deposited.
import_deposits() {
  local type="Deposited, $1"
  { event_line alice 1 "$type" 100; event_line alice 2 "$type" 100; event_line bob 1 "$type" 50; } >setup.jsonl
  aq journal import setup.jsonl --timeout 60s
}
