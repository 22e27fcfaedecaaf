using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Node;

namespace ActorQuorum.Tests.Values;

/// <summary>Embedded nodes on real files. They write each value at once, cache none, and keep almost no entries in memory.</summary>
internal sealed class UncachedCluster(int count) : DiskCluster(count)
{
    public RecordingLoggers Loggers { get; } = new();

    /// <summary>Starts all members, and waits until their snapshots can refer to values.</summary>
    public async Task StartAllAsync(Func<NodeOptions, NodeOptions>? change = null)
    {
        foreach (var member in Members) await StartAsync(member.Name, change);
        await Eventually.ShouldBeAsync(() => Nodes.All(node => node.Status.FeatureLevel == FeatureLevel.Current), "the level is raised");
    }

    public Task<QuorumNode> StartAsync(string name, Func<NodeOptions, NodeOptions>? change = null) => StartAsync(
        name,
        builder => builder.AddProcessor("copy", Copy).AddProcessor("catch", Catch),
        options =>
        {
            options = options with { Log = new() { CacheSizeBytes = 0, ValueBatchBytes = 1, LogMemoryBytes = 100, CheckInterval = null } };
            return change?.Invoke(options) ?? options;
        },
        Loggers);

    public string GetDirectory(string name) => Options(name).DataDirectory;

    public NodeProblem? FindProblem(string name) => this[name].Problems.Find(ProblemKind.LostValues);

    public Task WaitUntilBlockedAsync(string[] names) => Eventually.ShouldBeAsync(
        () => names.All(name => FindProblem(name)?.Description.Contains("stopped applying", StringComparison.Ordinal) == true),
        "the members report that they are blocked");

    /// <summary>Makes a member take a snapshot.</summary>
    public async Task ExportAsync(string name)
    {
        await GetAsync(name, "next");
        using var export = await ((IServedNode)this[name]).ExportAsync(default).InTime();
    }

    public async Task<string?> GetAsync(string name, string key) => (await this[name].Store.GetAsync(key).InTime())?.Value.ToString();

    /// <summary>Puts a value, and returns it when all running members have it only on their disks.</summary>
    public async Task<string> PutAsync(string key, int length = 1000)
    {
        // The first value has left memory by the time the second one is in a file.
        var (value, next) = (ValueFixture.Text(key, length), ValueFixture.Text($"after {key}", 100));
        await Nodes.First().Store.CommitAsync(new StoreTransaction().Put(key, value).Put("next", next)).InTime();
        await Eventually.ShouldBeAsync(() => Nodes.All(node => Find(node.Status.Self.Name, "values", next) is not null), "it is written");
        return value;
    }

    /// <summary>Changes the last byte of a value in one of a member's directories.</summary>
    public void Damage(string name, string value, string directory = "values")
    {
        var (path, offset) = Find(name, directory, value).ShouldNotBeNull();
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.Write(file, "#"u8, offset + value.Length - 1);
    }

    /// <summary>Waits until a member has a snapshot of everything that it has applied now.</summary>
    public Task SnapshotAsync(string name)
    {
        var index = this[name].Status.AppliedIndex;
        return Eventually.ShouldBeAsync(() => HasSnapshot(name, index), $"{name} has a snapshot");
    }

    public bool HasSnapshot(string name, long index) =>
        List(name, "snapshots").Any(path => SnapshotFiles.ParseIndex(Path.GetFileName(path)) >= index);

    private static Bytes Copy(ProcessorTransaction store, Bytes key)
    {
        store.Put($"copy of {key}", store.Get(key)!.Value);
        return default;
    }

    private static Bytes Catch(ProcessorTransaction store, Bytes key)
    {
        try
        {
            return Copy(store, key);
        }
        catch (IOException)
        {
            store.Put($"copy of {key}", "caught");
            return default;
        }
    }

    private (string Path, int Offset)? Find(string name, string directory, string value)
    {
        foreach (var path in List(name, directory))
        {
            using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            var bytes = new byte[RandomAccess.GetLength(file)];
            var offset = bytes.AsSpan(0, RandomAccess.Read(file, bytes, 0)).IndexOf(Encoding.UTF8.GetBytes(value));
            if (offset >= 0) return (path, offset);
        }

        return null;
    }

    private string[] List(string name, string directory) =>
        Path.Combine(GetDirectory(name), directory) is var path && Directory.Exists(path) ? Directory.GetFiles(path) : [];
}
