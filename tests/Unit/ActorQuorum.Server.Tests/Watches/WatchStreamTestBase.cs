using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Watches;
using ActorQuorum.StateMachine;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Watches;

/// <summary>Runs a watch stream on a real store, with a fake client and a manual clock.</summary>
public abstract class WatchStreamTestBase : IDisposable
{
    private readonly FakeNode _node = new();
    private readonly CancellationTokenSource _cancellation = new();
    private readonly WatchOutput _output;

    protected WatchStreamTestBase()
    {
        Options = new()
        {
            FragmentBytes = 100, MaxResponseBytes = 500_000,
            WatchMemory = WatchMemory, EventMemory = EventMemory, SpareMemory = SpareMemory,
        };
        Batches = new(Options, Time);
        Stream = new(_node, Store.Watches, Options, Encoder, _ => null, Time) { Batches = Batches };
        _output = new(Client, Body, Time, _cancellation.Token) { PieceBytes = 32 << 10 };
        Sending = Stream.SendAsync(_output, _cancellation.Token);
    }

    private protected KeyValueStore Store { get; } = new();

    private protected ManualTime Time { get; } = new();

    private protected FakeWatchClient Client { get; } = new();

    private protected MemoryBudget EventMemory { get; } = new(limitBytes: 1 << 20);

    private protected MemoryBudget WatchMemory { get; } = new(limitBytes: 2200);

    private protected MemoryBudget SpareMemory { get; } = new(limitBytes: 1 << 20);

    private protected FakeResponseBody Body { get; } = new();

    private protected EventEncoder Encoder { get; } = new();

    private protected WatchServiceOptions Options { get; }

    private protected SharedBatches Batches { get; }

    private protected WatchStream Stream { get; }

    private protected Task Sending { get; }

    public void Dispose()
    {
        _cancellation.Cancel();
        Stream.Dispose();
        Batches.Dispose();
        _cancellation.Dispose();
        GC.SuppressFinalize(this);
    }

    private protected static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private protected async Task CreateAsync(WatchCreateRequest request)
    {
        await Stream.EnqueueAsync(new() { CreateRequest = request }, CancellationToken.None);
        (await Client.NextAsync()).IsCreated.ShouldBeTrue();
    }

    private protected void Put(string key, string value = "")
    {
        Store.Apply(1, Command.Encode(CommandKind.Put, new PutRequest { Key = Text(key), Value = Text(value) }));
        Store.NotifyPublished();
    }
}
