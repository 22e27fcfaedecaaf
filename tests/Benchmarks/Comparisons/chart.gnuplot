# Draws the chart of docs/performance.md from the output of workloads/run.sh with one aq.
#     gnuplot -c chart.gnuplot workloads.txt workloads.svg
if (ARGC != 2) { print "usage: gnuplot -c chart.gnuplot WORKLOADS-OUTPUT SVG"; exit status 2 }
RATE = 6
EFFICIENCY = 7
LABEL = 10
stats ARG1 using RATE:EFFICIENCY nooutput
highest = STATS_max_x > STATS_max_y ? STATS_max_x : STATS_max_y

# The white background keeps the chart readable in a dark theme.
set terminal svg size 820, 110 + 28 * STATS_records font "sans-serif,13" background "#ffffff" noenhanced
set output ARG2
set border 1 linecolor "#888888"
set key above left horizontal Left reverse samplen 1
set xlabel "ActorQuorum relative to etcd (higher is better; the dashed line is etcd)"
set xrange [0:floor(highest * 1.08) + 1]
set xtics 1 nomirror format "%g×" textcolor "#000000"
set yrange [STATS_records - 0.4:-0.6]
set ytics scale 0 nomirror textcolor "#000000"
set grid xtics linetype 1 linecolor "#dddddd"
set style fill solid noborder
set arrow from 1, graph 0 to 1, graph 1 nohead front dashtype 2 linecolor "#000000"

# A bar is a box from x = 0 to the ratio. Its row is the line's number, $0.
plot ARG1 using RATE:0:(0):RATE:($0 - 0.38):0:yticlabels(LABEL) with boxxyerror linecolor "#1d4ed8" title "operations per second", \
     "" using EFFICIENCY:0:(0):EFFICIENCY:0:($0 + 0.38) with boxxyerror linecolor "#f0a04b" title "operations per CPU second", \
     "" using RATE:($0 - 0.19):(sprintf("%.1f", column(RATE))) with labels left offset 0.3, 0 font ",10" notitle, \
     "" using EFFICIENCY:($0 + 0.19):(sprintf("%.1f", column(EFFICIENCY))) with labels left offset 0.3, 0 font ",10" notitle
