using ActorQuorum;
using ActorQuorum.Locks;

await using var node = await QuorumNode.StartLocalAsync();         // one node in memory; production has three or five
await using var locks = new QuorumLocks(node.Store);

await using var held = await locks.AcquireAsync("nightly-report"); // waits until no other process holds the lock
await node.Store.PutAsync("reports/latest", "done");
var entry = await node.Store.GetAsync("reports/latest");
Console.WriteLine($"The report is {entry?.Value}, and the leader is {node.Leader?.Name}.");
