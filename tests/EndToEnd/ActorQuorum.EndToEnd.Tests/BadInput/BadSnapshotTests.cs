using System.Buffers.Binary;
using System.Text.RegularExpressions;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

/// <summary>Each command reports a damaged or invalid snapshot file in one line and changes nothing.</summary>
[Trait("Row", "RP-8")]
public sealed partial class BadSnapshotTests : IDisposable
{
    private const string Config =
        "actorquorum { node.name = n1\n cluster { id = x, members { n1 { peer = \"127.0.0.1:7101\", client = \"127.0.0.1:2391\" } } } }\n";

    private readonly ScratchFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("cut")]
    [InlineData("flipped")]
    [InlineData("longer")]
    [InlineData("empty")]
    [InlineData("none")]
    public async Task A_damaged_snapshot_is_neither_shown_nor_restored(string damage)
    {
        var intact = Write("whole.snap");
        var file = _folder.Write("bad.snap", "");
        await File.WriteAllBytesAsync(file, damage switch
        {
            "cut" => intact[..^700],
            "flipped" => [.. intact.Select((value, at) => at == 300 ? (byte)(value ^ 8) : value)],
            "longer" => [.. intact, 0],
            "empty" => [],
            _ => new byte[2000],
        });
        var target = Path.Combine(_folder.Path, "new");

        ShouldReportDamage(await CliProcess.RunAsync("snapshot", "status", file), file);
        ShouldReportDamage(
            await CliProcess.RunAsync("snapshot", "restore", file, "-c", _folder.Write("n1.conf", Config), "--data-dir", target),
            file);
        Directory.Exists(target).ShouldBeFalse();
    }

    [Fact]
    public async Task A_newer_format_is_not_reported_as_damage()
    {
        var bytes = Write("newer.snap");
        var head = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(12));
        bytes[8] = 99;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(head - 4), Crc32C.Append(0, bytes.AsSpan(0, head - 4)));
        var file = Path.Combine(_folder.Path, "newer.snap");
        await File.WriteAllBytesAsync(file, bytes);

        var result = await CliProcess.RunAsync("snapshot", "status", file);
        result.ExitCode.ShouldBe(1, result.ToString());
        result.Errors.ShouldContain($"{file} at offset 8 was written by a newer version of ActorQuorum");
    }

    /// <summary>The same check runs in <c>snapshot status</c>, and in <c>snapshot save</c> before the file gets its final name.</summary>
    [Fact]
    public void Every_truncation_and_every_flipped_bit_is_detected()
    {
        var intact = Write("whole.snap");
        SnapshotContent.ReadAndVerify(Path.Combine(_folder.Path, "whole.snap")).Keys.ShouldBe(7);
        var file = Path.Combine(_folder.Path, "bad.snap");
        for (var at = 0; at < intact.Length; at++)
        {
            File.WriteAllBytes(file, intact[..at]);
            ShouldBeRefused(file, $"truncated to {at} bytes");
            byte[] flipped = [.. intact];
            flipped[at] ^= (byte)(1 << (at % 8));
            File.WriteAllBytes(file, flipped);
            ShouldBeRefused(file, $"a flipped bit in byte {at}");
        }
    }

    [Fact]
    public async Task A_node_with_a_damaged_newest_snapshot_does_not_start_with_older_data()
    {
        await using var cluster = new RealCluster(1, "actorquorum.snapshot { entries = 20, trailing-entries = 0, size = 64KiB }");
        await cluster.StartAsync();
        var node = cluster.Nodes[0];
        for (var i = 0; i < 30; i++) await node.PutAsync($"key{i}", "value");
        await Poll.UntilAsync(
            "the node has taken a snapshot",
            () => Snapshots(node).Length > 0 && node.Process!.Output.Contains("took a snapshot", StringComparison.Ordinal),
            cluster.Describe);
        await node.PutAsync("one", "more");
        await node.DisposeAsync();
        var newest = Snapshots(node).Order(StringComparer.Ordinal).Last();
        var bytes = await File.ReadAllBytesAsync(newest);
        bytes[bytes.AsSpan().IndexOf("value"u8)] ^= 16;
        await File.WriteAllBytesAsync(newest, bytes);

        var result = await CliProcess.RunAsync("run", "-c", node.ConfigFile);
        result.ExitCode.ShouldBe(1, result.ToString());
        result.Errors.ShouldContain($"{newest} at offset ");
        result.Errors.ShouldContain("the checksum of");
        result.Errors.ShouldContain("no valid snapshot contains the earlier ones");
        (await File.ReadAllBytesAsync(newest)).ShouldBe(bytes);
    }

    private static string[] Snapshots(RealNode node) => Directory.GetFiles(Path.Combine(node.DataDirectory, "snapshots"), "*.snap");

    private static void ShouldReportDamage(CliProcess run, string file)
    {
        run.ExitCode.ShouldBe(1, run.ToString());
        run.Errors.ShouldContain(file);
        Offset().IsMatch(run.Errors).ShouldBeTrue(run.Errors);
        run.Errors.ShouldNotContain("\n");
    }

    private static void ShouldBeRefused(string file, string what) =>
        Should.Throw<SnapshotDamagedException>(() => SnapshotContent.ReadAndVerify(file), what)
            .Message.ShouldContain($"{file} is corrupt at offset ");

    private byte[] Write(string name)
    {
        var path = Path.Combine(_folder.Path, name);
        var store = new KeyValueStore();
        for (var i = 0; i < 7; i++)
        {
            store.Apply(i + 1, Command.Encode(CommandKind.Put, new ActorQuorum.Etcd.PutRequest
            {
                Key = Google.Protobuf.ByteString.CopyFromUtf8($"key{i}"),
                Value = Google.Protobuf.ByteString.CopyFromUtf8(new string('v', 100)),
            }));
        }

        var head = new SnapshotHeader(
            0xC1, 0, new SnapshotMetadata(7, 3, Core.Raft.Members.Membership.Empty, []), DateTimeOffset.UnixEpoch);
        using (var writer = new SnapshotWriter(new LocalFileSystem().Open(path, create: true), head, blockBytes: 200))
        using (var capture = store.Files.Capture())
        {
            while (capture.WriteNext(writer, 300))
            {
            }

            writer.Complete();
        }

        return File.ReadAllBytes(path);
    }

    [GeneratedRegex(@"at offset \d+")]
    private static partial Regex Offset();
}
