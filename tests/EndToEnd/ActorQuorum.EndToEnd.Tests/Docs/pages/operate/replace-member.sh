# shellcheck shell=bash
cat >n4.conf <<'END'
actorquorum {
  node { name = n4, data-dir = "data/n4" }
  cluster {
    id = local
    members.n4 { peer = "127.0.0.1:7104", client = "127.0.0.1:2394" }
    join = ["127.0.0.1:2391", "127.0.0.1:2392"]
  }
}
END
steady_leader cluster.conf n4.conf
change_members() { when_settled aq member "$@" && cat change.log; }
replace 'aq member ' 'change_members '
lose() { stop "$1"; rm -r "data/$1"; when_ready can_write; }
nodes n1 n2 n3
aq put greeting hello --timeout 60s
eventually aq health

# An initial member also rejoins without cluster.join.
lose n3
nodes n3
eventually aq health

lose n3
run 'aq status' leader
cat hocon-1 >>cluster.conf
start '-n n3' n3 'follows|is the leader'
eventually aq health
can_lose_a_voter() { aq status |& grep 'voters that may fail: 1'; }
eventually can_lose_a_voter
run 'aq status' 'voters that may fail: 1'
when_ready aq get greeting --endpoints 127.0.0.1:2393
expect hello

lose n3
run 'remove n3'
# The page links to members.md for these steps.
change_members add n4=127.0.0.1:7104,127.0.0.1:2394
nodes n4
eventually has_no_learner
eventually aq health --endpoints 127.0.0.1:2391,127.0.0.1:2392,127.0.0.1:2394

# A member that was added later rejoins with --join instead of the setting.
lose n4
sed -i '/join =/d' n4.conf
spawn n4 'aq run -c n4.conf --join 127.0.0.1:2391'
ready n4
