using System.Collections.Concurrent;
using System.Threading.Channels;
using ActorQuorum.Core.Raft;
using ActorQuorum.Transport;

namespace OldPrograms;

/// <summary>Delivers every frame twice, and can lose some. Like a real transport, it reaches only members that it was told about.</summary>
internal sealed class UnreliableNetwork(int lostPerHundred = 0)
{
    private readonly ConcurrentDictionary<string, Channel<ReadOnlyMemory<byte>>> _inboxes = new();
    private readonly Random _random = new(1);

    public ConcurrentDictionary<MemberId, IFrameReceiver> Receivers { get; } = new();

    public ConcurrentQueue<(MemberId To, ReadOnlyMemory<byte> Frame)> Sent { get; } = new();

    public ConcurrentQueue<MemberId> Disconnected { get; } = new();

    public int Running => _inboxes.Count;

    public IFrameTransport Join(FrameTransportContext context) => new Endpoint(this, context, lostPerHundred);

    private sealed class Endpoint(UnreliableNetwork network, FrameTransportContext context, int lostPerHundred) : IFrameTransport
    {
        private readonly ConcurrentDictionary<MemberId, string> _addresses = new();
        private readonly Channel<ReadOnlyMemory<byte>> _inbox = Channel.CreateUnbounded<ReadOnlyMemory<byte>>();
        private Task _reading = Task.CompletedTask;

        public Task StartAsync(IFrameReceiver receiver, CancellationToken cancellationToken)
        {
            (network._inboxes[context.Listen], network.Receivers[context.Self]) = (_inbox, receiver);
            _reading = ReadAsync(receiver);
            return Task.CompletedTask;
        }

        public void Connect(MemberId member, string address) => _addresses[member] = address;

        public void Disconnect(MemberId member)
        {
            _addresses.TryRemove(member, out _);
            network.Disconnected.Enqueue(member);
        }

        public bool Send(MemberId to, FrameLane lane, ReadOnlyMemory<byte> frame)
        {
            if (!_addresses.TryGetValue(to, out var address) || !network._inboxes.TryGetValue(address, out var inbox)) return false;
            network.Sent.Enqueue((to, frame));
            lock (network._random)
                if (network._random.Next(100) < lostPerHundred) return true;
            return inbox.Writer.TryWrite(frame) && inbox.Writer.TryWrite(frame);
        }

        public async ValueTask DisposeAsync()
        {
            network._inboxes.TryRemove(context.Listen, out _);
            _inbox.Writer.Complete();
            await _reading;
        }

        private async Task ReadAsync(IFrameReceiver receiver)
        {
            await foreach (var frame in _inbox.Reader.ReadAllAsync()) await receiver.ReceiveAsync(frame);
        }
    }
}
