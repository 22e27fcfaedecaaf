using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Snapshots;
using Google.Protobuf;

namespace ActorQuorum.Tests.StateMachine.Auth;

public sealed class TokenKeyTests
{
    private readonly KeyValueStore _store = AuthFixture.Enabled().Store;

    [Fact]
    public void The_upgrade_discards_the_key_that_backups_contain_and_only_the_first_new_key_counts()
    {
        _store.View.Auth.TokenKey.IsEmpty.ShouldBeFalse();
        _store.RaiseLevel(1, FeatureLevel.PrivateTokenKey);
        _store.View.Auth.TokenKey.IsEmpty.ShouldBeTrue();

        var first = SetKey("first");
        SetKey("second").ShouldBe(first);
        _store.RaiseLevel(1, FeatureLevel.PrivateTokenKey);
        _store.View.Auth.TokenKey.ToArray().ShouldBe(first);
    }

    /// <summary>The key can lie within the last block, fill it, or begin in the block before.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(31)]
    [InlineData(32)]
    [InlineData(1000)]
    public void A_backup_is_the_snapshot_without_its_key(int bytesInLastBlock)
    {
        // The size of the second put in the state, without its value.
        const int OverheadBytes = 14;
        _store.RaiseLevel(1, FeatureLevel.PrivateTokenKey);
        var key = SetKey("secret");
        Put("first", SnapshotFormat.BlockBytes - 100_000);
        var before = Capture(out var stateBytes);
        Put("other", (int)(SnapshotFormat.BlockBytes - stateBytes) + bytesInLastBlock - OverheadBytes);
        var snapshot = Capture(out stateBytes);
        (stateBytes % SnapshotFormat.BlockBytes).ShouldBe(bytesInLastBlock);

        using var backup = new RedactedSnapshot(snapshot, "snapshot");

        Restore(before).View.Auth.TokenKey.ToArray().ShouldBe(key);
        var restored = Restore(backup).View;
        (restored.Auth.IsEnabled, restored.Auth.TokenKey.Length, restored.Revision).ShouldBe((true, 0, _store.Revision));
        restored.Auth.Users.Keys.ShouldBe(_store.View.Auth.Users.Keys);
    }

    private static KeyValueStore Restore(IFile file)
    {
        var (store, reader) = (new KeyValueStore(), new SnapshotReader(file, "snapshot", withHash: true));
        var restore = store.BeginRestore();
        SnapshotFile.ReadState(reader, restore, values: null, notes: []);
        restore.Install();
        return store;
    }

    private void Put(string key, int valueBytes)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[valueBytes]) };
        _store.Apply(1, Command.Encode(CommandKind.Put, put, Caller.Process)).Error.ShouldBeNull();
    }

    private byte[] SetKey(string secret)
    {
        var change = new AuthChange { Kind = AuthChange.Types.Kind.SetTokenKey, Secret = ByteString.CopyFromUtf8(secret) };
        _store.Apply(1, Command.Encode(CommandKind.Auth, change, Caller.Process)).Error.ShouldBeNull();
        return _store.View.Auth.TokenKey.ToArray();
    }

    private FileWindow Capture(out long stateBytes)
    {
        var file = new FileWindow();
        using var writer = new SnapshotWriter(file, new(1, 0, SnapshotMetadata.None with { Index = 1, Term = 1 }, default));
        using var capture = _store.Files.Capture();
        capture.WriteNext(writer, int.MaxValue).ShouldBeFalse();
        writer.Complete();
        stateBytes = writer.WrittenBytes;
        return file;
    }
}
