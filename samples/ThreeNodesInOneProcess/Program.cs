// Three nodes in one process. The leader stops, and the other two continue.
using ActorQuorum;

await using var cluster = await LocalCluster.StartAsync(3);
var leader = await cluster.LeaderAsync();
await leader.Store.PutAsync("greeting", "hello");
foreach (var node in cluster.Nodes)
    Console.WriteLine($"{node.Status.Self.Name} reads {(await node.Store.GetAsync("greeting"))?.Value}");

await leader.StopAsync();
var next = await cluster.LeaderAsync();
var greeting = await next.Store.GetAsync("greeting");
Console.WriteLine($"{leader.Status.Self.Name} has stopped, {next.Status.Self.Name} is the leader, the greeting is {greeting?.Value}");
