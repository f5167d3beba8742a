# drill ARGS saves the report in report.json, and prints each check that has not passed.
drill() {
  triarch drill run "$@" --yes -o json >report.json || true
  jq -rn 'input.checks[] | select(.result != "passed") | "\(.result): \(.name): \(.detail)"' report.json
}
