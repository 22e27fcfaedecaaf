using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Journals.Slicing;

namespace ActorQuorum.Tests.Searches;

/// <summary>
/// An id lives on a journal that grows. The operator's tools are interrupted at any request, and run again. At the end, a cluster is
/// restored from a backup of any age.
/// </summary>
public sealed class JournalRestoreSearch : ActorsRig
{
    private readonly List<string> _clusters = ["first"];
    private readonly List<int[]> _states = [[]];
    private readonly List<(string Cluster, JournalRig Backup)> _backups = [];
    private readonly List<string> _steps = [];
    private Random _random = null!;
    private int _serial;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    public void A_restore_loses_only_what_its_backup_lacks(int seed)
    {
        var random = new Random(seed);

        // After an error, a router asks its clusters again later. With a real timer, that would disturb any later step.
        for (var round = 0; round < 40; round++)
            new SimulatedCluster(1, (ulong)seed).Run(_ => new JournalRestoreSearch { _random = random }.RunAsync(), withinSeconds: 3000);
    }

    private async Task RunAsync()
    {
        // Some ids have begun on the servers of earlier releases.
        Rig["first"].KnowsRecords = _random.OneIn(2);
        await _random.Pick<Func<Task>>(WriteAsync, WriteAsync, TrimAsync)();
        Rig["first"].KnowsRecords = true;
        for (var steps = _random.Next(16); steps > 0 || _clusters.Count == 1; steps--)
        {
            var step = _random.Pick<Func<Task>>(WriteAsync, WriteAsync, WriteAsync, TrimAsync, EraseAsync, GrowAsync, MoveAsync, ReadAsync);
            await step();
            _steps.Add($"{step.Method.Name} [{string.Join(' ', _states[^1])}]");
            (await RecoverAsync()).ShouldBe(_states[^1], string.Join(", ", _steps));
            var cluster = _random.Pick(_clusters);
            _backups.Add((cluster, SaveBackup(cluster)));
        }

        await (_random.OneIn(2) ? RestoreOldAsync() : RestoreNewAsync());
    }

    /// <summary>Runs work that fails from a random request on, and then to its end. No recovery in between gives another state.</summary>
    private async Task InterruptAsync(Func<Task> work, params int[][] states)
    {
        var requests = _random.Next(4 << _random.Next(5));
        Rig.OnRequest = endpoint => _ = requests-- > 0 ? 0 : throw new QuorumException(QuorumError.Stopped, $"{endpoint} is down");
        var error = await Record.ExceptionAsync(work);
        Rig.OnRequest = _ => { };
        if (error is null) return;
        error.ShouldBeOfType<QuorumException>();
        await RecoverOrFailAsync(states);
        await work();
    }

    private async Task RecoverOrFailAsync(IEnumerable<int[]> states)
    {
        var recovery = RecoverAsync();
        if (await Record.ExceptionAsync(() => recovery) is QuorumException) return;
        states.Select(state => string.Join(' ', state)).ShouldContain(string.Join(' ', await recovery));
    }

    private async Task WriteAsync() => _states.Add((await PersistAsync([++_serial, .. _random.Few(3, () => ++_serial)])).State);

    private async Task TrimAsync()
    {
        await WriteAsync();
        var kept = _random.Pick<int?>(null, 0, 1);
        await InterruptAsync(async () => await (await PersistAsync()).SnapshotAsync(kept), _states[^1]);
        if (kept is not null) (await ListAsync(Connect())).Count.ShouldBe(kept.Value);
    }

    private async Task EraseAsync()
    {
        if (_random.OneIn(3)) await OvertakeErasureAsync();
        await InterruptAsync(() => Connect().EraseAsync(Id, default), _states[^1], []);
        _states.Add([]);
        (await ListAsync(Connect())).ShouldBeEmpty();
        (await ExportAsync()).ShouldBeEmpty();
    }

    /// <summary>A slow erasure meets the id's next life. It may erase all of that, but never a part.</summary>
    private async Task OvertakeErasureAsync()
    {
        var readsLeft = _random.Next(12);
        var asked = Rig[_random.Pick(_clusters)];
        var isErasure = new AsyncLocal<bool> { Value = true };
        var overtaking = Task.CompletedTask;
        asked.BeforeRead = _ => isErasure.Value && readsLeft-- == 0 ? overtaking = LiveAgainAsync() : Task.CompletedTask;
        var error = await Record.ExceptionAsync(() => Connect().EraseAsync(Id, default));
        readsLeft = -1;

        // A router does not wait for each read with which it looks for a newer map.
        await overtaking;
        error?.ShouldBeOfType<QuorumException>();
        var state = await RecoverAsync();
        if (state.Length > 0) state.ShouldBe(_states[^1]);
        _states.Add(state);

        async Task LiveAgainAsync()
        {
            await Connect().EraseAsync(Id, default);
            await WriteAsync();
            await (await PersistAsync()).SnapshotAsync(keptEvents: 1);
        }
    }

    private async Task GrowAsync()
    {
        if (_clusters.Count == 4) return;
        var name = $"c{_clusters.Count}";
        var relieved = _random.OneIn(2) ? _clusters[^1] : null;
        await InterruptAsync(() => Rig.AddAsync(name, relieved), _states[^1]);
        _clusters.Add(name);
    }

    private async Task MoveAsync()
    {
        var state = _states[^1];
        var file = await ExportAsync();
        await EraseAsync();
        await InterruptAsync(ImportAsync, state, []);
        _states.Add(state);
        (await ExportAsync()).Count.ShouldBe(file.Count);

        Task ImportAsync()
        {
            var program = Connect();
            return new JournalImport(program.Journal, program.Snapshots, () => file).RunAsync(default);
        }
    }

    /// <summary>The journal grows between two requests of a reader, who must get the same.</summary>
    private async Task ReadAsync()
    {
        var read = _random.Pick<Func<Task<int>>>(
            async () => (await ExportAsync()).Count, async () => (await RecoverAsync()).Sum(),
            async () => (await ListAsync(Connect())).Count);
        var expected = await read();
        var readsLeft = _random.Next(10);
        var name = $"c{_clusters.Count}";
        var asked = Rig[_random.Pick(_clusters)];
        var isReader = new AsyncLocal<bool> { Value = true };
        asked.BeforeRead = _ => isReader.Value && readsLeft-- == 0 ? Rig.AddAsync(name, _clusters[^1]) : Task.CompletedTask;
        (await read()).ShouldBe(expected);
        asked.BeforeRead = _ => Task.CompletedTask;
        if (readsLeft < 0) _clusters.Add(name);
    }

    private ValueTask<List<ExportItem>> ExportAsync()
    {
        var program = Connect();
        return new JournalExport(program.Journal, program.Snapshots).ReadAllAsync(default).ToListAsync();
    }

    private static ValueTask<List<FoundEvent>> ListAsync(PluginProcess program, string offset = "0") =>
        new SlicedQueries(program.Journal, IsLive: false).ByTagAsync(null, JournalPosition.Parse(offset)!)
            .SelectMany(page => page).ToListAsync();

    /// <summary>Even a tool that passes over holes gets the events of only one life. An erasure repairs the id.</summary>
    private async Task RestoreOldAsync()
    {
        var (cluster, backup) = _random.Pick(_backups);
        if (_random.OneIn(2)) await WriteAsync();
        Rig[cluster] = backup;
        await Rig.AcceptAsync(cluster, [.. _clusters.Skip(1)]);
        await RecoverOrFailAsync(_states);
        var reader = new ChainReader(Connect().Journal, isUrgent: false) { ToleratesHoles = true };
        var place = await reader.FindAsync(KeyName.Of(Id), default);
        var serials = await reader.ReadAsync(place, 1, place.Record.Head, default).SelectMany(page => page)
            .Select(next => BitConverter.ToInt32(next.Payload.Bytes)).ToListAsync();
        _states.ShouldContain(state => !serials.Except(state).Any());
        await Connect().EraseAsync(Id, default);
        await WriteAsync();
        (await RecoverAsync()).ShouldBe(_states[^1]);
    }

    /// <summary>A fresh backup serves only once it is accepted, and never beside its original. Then nothing is lost.</summary>
    private async Task RestoreNewAsync()
    {
        var running = Connect();
        await WriteAsync();
        var events = await ListAsync(running);
        var cluster = _random.Pick(_clusters[1..]);
        var original = Rig[cluster];
        Rig["new"] = SaveBackup(cluster);
        await FailAsync(AcceptAsync());
        Rig[cluster] = _random.Pick(SaveBackup(cluster), new JournalRig { ClusterId = 99 }, Rig["first"]);
        var isNeeded = events.Exists(found => _clusters[found.Cluster] == cluster);
        if (isNeeded) await FailAsync(ListAsync(_random.Pick(running, Connect())).AsTask());
        await InterruptAsync(AcceptAsync, _states[^1]);
        Rig[cluster] = original;
        if (isNeeded) await FailAsync(ListAsync(Connect(cluster)).AsTask());
        (await RecoverAsync()).ShouldBe(_states[^1]);
        await PersistAsync(++_serial);
        var passed = _random.Next(events.Count);
        (await ListAsync(Connect(), events[passed].OffsetText)).Count.ShouldBe(events.Count - passed);

        Task AcceptAsync()
        {
            var named = new Dictionary<string, QuorumStore> { ["first"] = Rig.Open("first"), [cluster] = Rig.Open("new") };
            var router = new JournalRouter(new(named, other => Rig.Open(other.Endpoints)), Keys[0]) { TakesAnyMap = true };
            return new JournalGrowth(router).AcceptAsync(cluster, "new", default);
        }
    }
}
