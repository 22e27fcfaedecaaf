using System.Text;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>The requests that fill the examples. Together they use every kind of command that a client can cause.</summary>
internal static class Workload
{
    public const string RootPassword = "example-root";
    public const string ReaderPassword = "example-reader";

    private const long YearSeconds = 365 * 24 * 3600;

    public static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Returns a put for a transaction.</summary>
    public static object Put(string key, string value) => new { request_put = new { key = Utf8(key), value = Utf8(value) } };

    public static Task PutAsync(Gateway node, string key, string value, long lease = 0) =>
        node.CallAsync("kv/put", new { key = Utf8(key), value = Utf8(value), lease });

    public static Task DeleteAsync(Gateway node, string key, string end = "") =>
        node.CallAsync("kv/deleterange", new { key = Utf8(key), range_end = Utf8(end) });

    /// <summary>Writes keys, and compacts at a delete, so that the oldest readable revision has a tombstone.</summary>
    public static async Task WriteAndCompactAsync(Gateway node)
    {
        await PutAsync(node, "app/old", "written before the compaction");
        await PutAsync(node, "app/counter", "1");
        await PutAsync(node, "app/counter", "2");
        await PutAsync(node, "gone", "deleted before the compaction");
        await DeleteAsync(node, "gone");
        await PutAsync(node, "edge", "deleted at the compacted revision");
        var delete = await node.CallAsync("kv/deleterange", new { key = Utf8("edge") });
        await PutAsync(node, "app/counter", "3");
        await node.CallAsync("kv/compaction", new { revision = Gateway.Number(delete["header"]!["revision"]) });
    }

    /// <summary>Writes history. Each round writes other values to the same keys.</summary>
    public static async Task WriteHistoryAsync(Gateway node, int round)
    {
        await PutAsync(node, "größe/大きさ", $"weiß 🙂 {round}");
        await node.CallAsync("kv/put", new { key = new byte[] { 0, 0xff, 0x80 }, value = new byte[] { 0xfe, 0, 13, 10, (byte)round } });
        await PutAsync(node, "empty", "");
        await node.CallAsync("kv/put", new { key = Utf8("app/counter"), ignore_value = true, prev_kv = true });
        await WriteTransactionsAsync(node, round);
        await DeleteAsync(node, "txn/a", "txn/c");
        await DeleteAsync(node, "missing");
        await PutAsync(node, "txn/a", $"created again {round}");

        // Refused commands are in the log too, and must have no effect when they are replayed.
        await BeRefusedAsync(PutAsync(node, "refused", "no such lease", lease: 404));
        await BeRefusedAsync(node.CallAsync("kv/put", new { key = Utf8("refused"), ignore_value = true }));
        await BeRefusedAsync(node.CallAsync("kv/compaction", new { revision = 1_000_000 }));
        await BeRefusedAsync(node.CallAsync("kv/txn", new
        {
            success = new object[] { Put("refused", "future read"), new { request_range = new { key = Utf8("a"), revision = 1_000_000 } } },
        }));
    }

    /// <summary>Grants four leases. One keeps keys, one has none, one is revoked and one expires.</summary>
    public static async Task WriteLeasesAsync(Gateway node, int round)
    {
        var (kept, unused, revoked, expired) = ((10 * round) + 1, (10 * round) + 2, (10 * round) + 3, (10 * round) + 4);
        foreach (var id in (int[])[kept, unused, revoked]) await node.CallAsync("lease/grant", new { ID = id, TTL = YearSeconds + id });
        await PutAsync(node, $"leased/{round}", "kept", kept);
        await PutAsync(node, "leased/moved", $"to lease {kept}", kept);
        await PutAsync(node, "leased/revoked", "soon gone", revoked);
        await node.CallAsync("lease/revoke", new { ID = revoked });
        await node.CallAsync("lease/grant", new { ID = expired, TTL = 2 });
        await PutAsync(node, "leased/expired", "soon gone", expired);
        await Wait.UntilAsync(
            async () => (await node.CallAsync("kv/range", new { key = Utf8("leased/expired") }))["kvs"] is null, "the lease has expired");
    }

    /// <summary>Adds users and roles, enables authentication, writes as two users, and logs in as root.</summary>
    public static async Task EnableAuthenticationAsync(Gateway node)
    {
        await node.CallAsync("auth/user/add", new { name = "root", password = RootPassword });
        await node.CallAsync("auth/role/add", new { name = "root" });
        await node.CallAsync("auth/user/grant", new { user = "root", role = "root" });
        await node.CallAsync("auth/user/add", new { name = "zoë", password = "replaced" });
        await node.CallAsync("auth/user/changepw", new { name = "zoë", password = ReaderPassword });
        await node.CallAsync("auth/user/add", new { name = "service", options = new { no_password = true } });
        await node.CallAsync("auth/user/add", new { name = "deleted", options = new { no_password = true } });
        await node.CallAsync("auth/user/delete", new { name = "deleted" });
        await node.CallAsync("auth/role/add", new { name = "reader" });
        await node.CallAsync(
            "auth/role/grant", new { name = "reader", perm = new { permType = "READ", key = Utf8("app/"), range_end = Utf8("app0") } });
        await node.CallAsync("auth/role/grant", new { name = "reader", perm = new { permType = "READWRITE", key = Utf8("note") } });
        await node.CallAsync("auth/user/grant", new { user = "zoë", role = "reader" });
        await node.CallAsync("auth/enable");
        await node.LogInAsync("zoë", ReaderPassword);
        await PutAsync(node, "note", "written by a user");
        await BeRefusedAsync(PutAsync(node, "refused", "no permission"));
        await node.LogInAsync("root", RootPassword);
    }

    /// <summary>Adds a role that no user has yet. The caller must be logged in as root.</summary>
    public static async Task AddWriterRoleAsync(Gateway node)
    {
        await node.CallAsync("auth/role/add", new { name = "writer" });
        await node.CallAsync("auth/role/grant", new { name = "writer", perm = new { permType = "READWRITE", key = Utf8("large/2/64") } });
    }

    /// <summary>Activates or deactivates a NOSPACE alarm. Puts are refused while it is active.</summary>
    public static Task SetAlarmAsync(Gateway node, bool isActive) =>
        node.CallAsync("maintenance/alarm", new { action = isActive ? "ACTIVATE" : "DEACTIVATE", memberID = 7, alarm = "NOSPACE" });

    private static async Task WriteTransactionsAsync(Gateway node, int round)
    {
        object[] holds = [new { key = Utf8("app/counter"), target = "VALUE", result = "EQUAL", value = Utf8("3") }];
        object[] fails = [new { key = Utf8("app/"), range_end = Utf8("app0"), target = "VERSION", result = "GREATER", version = 1000 }];
        object[] wrong = [Put("refused", "wrong branch")];
        object[] three = [Put("txn/c", $"third {round}"), Put("txn/a", $"first {round}"), Put("txn/b", $"second {round}")];
        await node.CallAsync("kv/txn", new { compare = holds, success = three, failure = wrong });
        var nested = new { request_txn = new { compare = holds, success = new[] { Put("txn/d", $"nested {round}") }, failure = wrong } };
        object[] otherwise = [new { request_delete_range = new { key = Utf8("txn/c"), prev_kv = true } }, nested];
        await node.CallAsync("kv/txn", new { compare = fails, success = wrong, failure = otherwise });
    }

    private static async Task BeRefusedAsync(Task request)
    {
        try
        {
            await request;
        }
        catch (GatewayException)
        {
            return;
        }

        throw new InvalidOperationException("The build accepted a request that it should refuse.");
    }
}
