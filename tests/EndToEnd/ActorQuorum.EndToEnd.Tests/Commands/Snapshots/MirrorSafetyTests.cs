using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using static ActorQuorum.EndToEnd.Tests.Commands.Snapshots.MirrorTests;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary><c>aq mirror</c> stops before it destroys data of which its target may have the only copy, and continues otherwise.</summary>
[Trait("Length", "medium")]
public sealed class MirrorSafetyTests
{
    [SkippableTheory]
    [InlineData(true, true, "put order paid")]
    [InlineData(true, false, "put a other")]
    [InlineData(false, true, "put leased other")]
    [InlineData(false, true, "del a")]
    [InlineData(false, false, "put order paid")]
    public async Task Another_clients_write_stops_the_mirror_and_survives_its_finish(bool isRunning, bool isFromEtcd, string write)
    {
        await using var sides = await Sides.StartAsync(isFromEtcd);
        var lease = (await RunAsync(sides.From, "lease grant 3600")).Split(' ')[1];
        await RunAsync(sides.From, "put a 1", $"put leased 1 --lease={lease}", $"put session 1 --lease={lease}");
        var running = await sides.FollowAsync(revision: 4);
        if (!isRunning) await KillAsync(running);

        await RunAsync(sides.To, write);
        var written = await RunAsync(sides.To, "get a z");
        await RunAsync(sides.From, "put a 2", $"put leased 2 --lease={lease}");

        if (isRunning) (await WaitForStopAsync(running)).ShouldContain("another client has");
        (await sides.ShouldStopAsync()).ShouldContain("another client has");
        (await sides.ShouldStopAsync("--finish")).ShouldContain("--finish --without-source");
        await CliProcess.SucceedAsync([.. sides.Mirror, "--finish", "--without-source"]);
        (await RunAsync(sides.To, "get a z")).ShouldBe(written);
        var leasedKeys = await RunAsync(sides.To, $"lease timetolive {lease} --keys");
        leasedKeys.ShouldContain("session");
        leasedKeys.Contains("leased", StringComparison.Ordinal).ShouldBe(write != "put leased other", leasedKeys);
    }

    [SkippableTheory]
    [InlineData("put a 2", "put a 3")]
    [InlineData("put new 1", "put b 2")]
    [InlineData("del a", "put c 1")]
    public async Task A_source_that_was_restored_and_compacted_stops_the_mirror(string lostChange, string laterChange)
    {
        await using var sides = await Sides.StartAsync(isFromEtcd: true);
        var backup = $"{sides.State}.db";
        await RunAsync(sides.From, "put a 1", "put b 1", $"snapshot save {backup}", lostChange);
        await KillAsync(await sides.FollowAsync(revision: 4));
        var copied = await RunAsync(sides.To, "get a z");

        await sides.Etcd.StopAsync();
        Directory.Delete(sides.Etcd.DataDirectory, recursive: true);
        await sides.Etcd.RestoreAsync(backup);
        await sides.Etcd.StartAsync();
        await RunAsync(sides.From, laterChange, laterChange, laterChange, "compact 6");

        (await sides.ShouldStopAsync()).ShouldContain("If it was, add --finish --without-source");
        await sides.ShouldStopAsync("--finish");
        (await RunAsync(sides.To, "get a z")).ShouldBe(copied);
    }

    [SkippableFact]
    public async Task A_confirmation_continues_the_mirror_once()
    {
        await using var sides = await Sides.StartAsync(isFromEtcd: false);
        await RunAsync(sides.From, "put a 1");
        await KillAsync(await sides.FollowAsync(revision: 2));
        await RunAsync(sides.From, "put a 2", "put a 3", "compact 4");
        (await sides.ShouldStopAsync()).ShouldContain("add --continue-from 2.");

        await KillAsync(await sides.FollowAsync(revision: 4, "--continue-from", "2"));

        (await RunAsync(sides.To, "get a")).ShouldBe("a\n3");
        await RunAsync(sides.From, "put a 4", "put a 5", "compact 6");
        (await sides.ShouldStopAsync("--continue-from", "2")).ShouldContain("add --continue-from 4.");
    }

    [SkippableFact]
    public async Task A_compaction_up_to_the_copied_revision_is_no_reason_to_stop()
    {
        await using var sides = await Sides.StartAsync(isFromEtcd: true);
        await RunAsync(sides.From, "put a 1");
        var first = await sides.FollowAsync(revision: 2);
        await RunAsync(sides.From, "put lock 1");
        await first.WaitForOutputAsync("At revision 3 ");
        await RunAsync(sides.From, "del lock");
        await first.WaitForOutputAsync("At revision 4 ");
        await KillAsync(first);

        await RunAsync(sides.From, "compact 4", "put a 2");

        (await CliProcess.SucceedAsync([.. sides.Mirror, "--finish"])).Output.ShouldContain("Verified");
    }

    [SkippableTheory]
    [InlineData("get a0", 0)]
    [InlineData("put a0 other", 1)]
    [InlineData("del a0", 1)]
    public async Task A_mirror_that_ended_right_after_a_batch_tells_that_batch_from_other_writes(string command, int exitCode)
    {
        await using var sides = await Sides.StartAsync(isFromEtcd: true);
        using var client = new QuorumClient(new QuorumClientOptions { Endpoints = [sides.From], RequestTimeout = TimeSpan.FromMinutes(1) });
        await Task.WhenAll(Enumerable.Range(0, 130).Select(i => client.Store.PutAsync($"a{i}", "1")));

        // A journal's key ends the mirror after its first batch, before it has saved that batch's result.
        await RunAsync(sides.From, "put akka-persistence/x 1");
        (await sides.ShouldStopAsync()).ShouldContain("Akka.Persistence");
        (await RunAsync(sides.To, "get a0", command, "get a1")).ShouldBe("a1\n1");
        await RunAsync(sides.From, "del akka-persistence/x");

        var finish = await CliProcess.RunAsync([.. sides.Mirror, "--finish"]);

        finish.ExitCode.ShouldBe(exitCode, finish.ToString());
    }

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lease_that_ends_in_the_target_after_an_interrupted_finish_is_no_reason_to_stop(bool isFromEtcd)
    {
        await using var sides = await Sides.StartAsync(isFromEtcd);
        await RunAsync(sides.From, "put a 1");
        var ended = (await RunAsync(sides.From, "lease grant 3600")).Split(' ')[1];
        var kept = (await RunAsync(sides.From, "lease grant 3600")).Split(' ')[1];
        await RunAsync(sides.From, $"put b 1 --lease={ended}", $"put c 1 --lease={kept}");
        await CliProcess.SucceedAsync([.. sides.Mirror, "--finish"]);

        // The fifth word records the end, which is the last step of a finish.
        var words = (await File.ReadAllTextAsync(sides.State)).Split(' ');
        words[4] = new('0', words[4].Length);
        await File.WriteAllTextAsync(sides.State, string.Join(' ', words));
        await RunAsync(sides.To, $"lease revoke {ended}");

        (await CliProcess.SucceedAsync([.. sides.Mirror, "--finish"])).Output.ShouldContain("Verified");
        (await RunAsync(sides.To, "get a z")).ShouldBe("a\n1\nb\n1\nc\n1");
    }

    [SkippableFact]
    public async Task A_state_file_without_a_record_of_the_target_needs_a_confirmation()
    {
        await using var sides = await Sides.StartAsync(isFromEtcd: true);
        await RunAsync(sides.From, "put a 1");
        await KillAsync(await sides.FollowAsync(revision: 2));
        await File.WriteAllLinesAsync(sides.State, (await File.ReadAllLinesAsync(sides.State))[..1]);

        (await sides.ShouldStopAsync("--finish")).ShouldContain("add --continue-from 2.");
        (await CliProcess.SucceedAsync([.. sides.Mirror, "--finish", "--continue-from", "2"])).Output.ShouldContain("Verified");
    }

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_target_of_a_protected_source_is_verified_only_with_authentication(bool isFromEtcd)
    {
        await using var sides = await Sides.StartAsync(isFromEtcd);
        string[] protect = ["user add root:secret", "role add root", "user grant-role root root", "auth enable"];
        await RunAsync(sides.From, ["put a 1", .. protect]);
        string[] finish = ["--finish", "--from-user", "root:secret"];

        (await sides.ShouldStopAsync(finish)).ShouldContain("not verified: the source has authentication");

        await RunAsync(sides.To, protect);
        (await CliProcess.SucceedAsync([.. sides.Mirror, .. finish, "--to-user", "root:secret"])).Output.ShouldContain("Verified");
    }

    private static async Task KillAsync(CliProcess mirror)
    {
        mirror.Kill();
        await mirror.WaitForExitAsync();
    }

    /// <summary>Returns the error of a mirror that must stop before it compares the keys again.</summary>
    private static async Task<string> WaitForStopAsync(CliProcess mirror)
    {
        await Poll.UntilAsync("the mirror stops", () => mirror.HasExited || mirror.HasPrinted("Comparing all keys"), mirror.ToString);
        mirror.HasExited.ShouldBeTrue(mirror.ToString());
        (await mirror.WaitForExitAsync()).ShouldBe(1, mirror.ToString());
        return mirror.Errors;
    }

    /// <summary>An etcd and a cluster of one node, as the source and the target of a mirror.</summary>
    private sealed class Sides(bool isFromEtcd) : IAsyncDisposable
    {
        private readonly RealCluster _cluster = new(1);
        private readonly List<CliProcess> _mirrors = [];

        public RealEtcd Etcd { get; } = new();

        public string From => isFromEtcd ? Etcd.ClientAddress : _cluster.Endpoints;

        public string To => isFromEtcd ? _cluster.Endpoints : Etcd.ClientAddress;

        public string State => Path.Combine(_cluster.Folder, "state");

        public string[] Mirror => ["mirror", "--from", From, "--to", To, "--state", State];

        public static async Task<Sides> StartAsync(bool isFromEtcd)
        {
            Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
            var sides = new Sides(isFromEtcd);
            await Task.WhenAll(sides.Etcd.StartAsync(), sides._cluster.StartAsync());
            return sides;
        }

        public async Task<CliProcess> FollowAsync(long revision, params string[] options)
        {
            _mirrors.Add(CliProcess.Start([.. Mirror, .. options]));
            await _mirrors[^1].WaitForOutputAsync($"At revision {revision} of the source, 0 behind");
            return _mirrors[^1];
        }

        /// <summary>Returns the error of a mirror that must stop before it copies anything.</summary>
        public async Task<string> ShouldStopAsync(params string[] options)
        {
            await using var mirror = CliProcess.Start([.. Mirror, .. options]);
            await Poll.UntilAsync("the mirror stops", () => mirror.HasExited || mirror.HasPrinted("Compared"), mirror.ToString);
            mirror.Output.ShouldBeEmpty();
            return await WaitForStopAsync(mirror);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var mirror in _mirrors) await mirror.DisposeAsync();
            await Etcd.DisposeAsync();
            await _cluster.DisposeAsync();
        }
    }
}
