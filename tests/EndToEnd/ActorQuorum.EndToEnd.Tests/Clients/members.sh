. "$(dirname "$0")/common.sh"

members() { ctl member list | sed -E "s/^[0-9a-f]+, (un)?started, [^,]*, [^,]*, [^,]*,/\1started,/" | sort; }

# etcd 3.4 drops a change of members that follows another too closely. A write in between prevents that.
change() {
  ctl put m/between 1 >/dev/null
  run member "$@"
}

members
change add learner --learner --peer-urls=http://127.0.0.1:1 | grep -v ETCD_
members
learner=$(ctl member list | grep unstarted | cut -d, -f1)
change promote "$learner"
change update "$learner" --peer-urls=http://127.0.0.1:2
ctl member list | grep -c http://127.0.0.1:2,
change remove "$learner"
members
change remove 1234
change promote 1234
change add again --peer-urls="$(ctl member list | cut -d, -f4 | tr -d ' ')" | grep -v '^\$'
