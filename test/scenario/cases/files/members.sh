# The sorted names of the members, with each learner in parentheses.
member-names() {
  triarch member list -o json | jq -r '[.members[] | if .role == "learner" then "(\(.name))" else .name end] | sort[]'
}
