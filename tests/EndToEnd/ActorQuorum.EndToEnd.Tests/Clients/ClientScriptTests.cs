using ActorQuorum.EndToEnd.Tests.Etcd;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Clients;

/// <summary>
/// The scripts in this folder use common etcd clients. Each script runs against a real etcd and against an ActorQuorum node, and must
/// print the same output for both.
/// </summary>
public sealed class ClientScriptTests(EtcdPair servers) : IClassFixture<EtcdPair>
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(4);
    private const int LinesShown = 10;

    [SkippableTheory]
    [Trait("Length", "medium")]
    [InlineData("keys")]
    [InlineData("leases")]
    [InlineData("locks")]
    [InlineData("maintenance")]
    [InlineData("members")]
    [InlineData("users")]
    [InlineData("watches")]
    public Task Etcdctl_prints_the_same_for_both_servers(string script) => AssertSameOutputAsync("etcdctl", "bash", $"{script}.sh");

    [SkippableFact]
    public async Task Python_etcd3_prints_the_same_for_both_servers()
    {
        Skip.IfNot(Directory.Exists("/usr/lib/python3/dist-packages/etcd3"), "python3-etcd3 (Debian's package) is not installed.");
        await AssertSameOutputAsync("etcdctl", "/usr/bin/python3", "python3-etcd3.py");
    }

    /// <summary>etcd 3.4 is no reference here: its live watch ends in this client after the value of 3,000 bytes.</summary>
    [SkippableFact]
    public async Task Python_etcd3gw_gets_events_of_any_size_live_and_from_an_old_revision()
    {
        Skip.IfNot(Directory.Exists("/usr/lib/python3/dist-packages/etcd3gw"), "python3-etcd3gw (Debian's package) is not installed.");
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        var file = Path.Combine(AppContext.BaseDirectory, "Clients", "python3-etcd3gw.py");

        await CliProcess.StartProgram("env", $"ENDPOINT={servers.Addresses.Ours}", "/usr/bin/python3", file).ShouldSucceedAsync();
    }

    private async Task AssertSameOutputAsync(string client, string interpreter, string script)
    {
        Skip.If(CliProcess.Find(client) is null, $"{client} is not installed.");
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        var file = Path.Combine(AppContext.BaseDirectory, "Clients", script);
        var outputs = await Task.WhenAll(RunAsync(servers.Addresses.Etcd), RunAsync(servers.Addresses.Ours));
        var (theirs, ours) = (outputs[0].Output.Split('\n'), outputs[1].Output.Split('\n'));
        var matchingLines = theirs.Zip(ours).TakeWhile(pair => pair.First == pair.Second).Count();
        if (matchingLines < Math.Max(theirs.Length, ours.Length))
            Assert.Fail(
                $"With etcd: {outputs[0]}\n\nWith ActorQuorum: {outputs[1]}\n\n"
                + $"{script}: from line {matchingLines + 1} on, etcd's output is\n{Rest(theirs, matchingLines)}\n"
                + $"and ours is\n{Rest(ours, matchingLines)}");

        async Task<CliProcess> RunAsync(string endpoint)
        {
            await using var process = CliProcess.StartProgram("env", $"ENDPOINT={endpoint}", interpreter, file);
            await process.WaitForExitAsync(Timeout);
            return process;
        }
    }

    private static string Rest(string[] lines, int from) => string.Join('\n', lines.Skip(from).Take(LinesShown));
}
