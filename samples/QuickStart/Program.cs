using ActorQuorum;
using ActorQuorum.Locks;
using ActorQuorum.Stores;

await using var node = await QuorumNode.StartLocalAsync();         // one node in memory; production has three or five
await using var locks = new QuorumLocks(node.Store);

await using var held = await locks.AcquireAsync("nightly-report"); // waits until no other process holds the lock
await node.Store.CommitAsync(new StoreTransaction().When(held.StillHeld).Put("reports/latest", "done"));
var entry = await node.Store.GetAsync("reports/latest");
Console.WriteLine($"The report is {entry?.Value}, and the leader is {node.Leader?.Name}.");
