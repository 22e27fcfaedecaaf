using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Transport;

namespace ActorQuorum.Compatibility.Frames;

/// <summary>The members that a frame transport was told about. Akka.Remote knows addresses, but the transport needs ids.</summary>
internal sealed class FrameMembers(IFrameTransport transport, TimeProvider time)
{
    /// <summary>Lets Akka.Remote send its last messages to a member that was removed.</summary>
    private static readonly TimeSpan s_removalDelay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<MemberId, Entry> _entries = [];
    private readonly Lock _gate = new();
    private bool _isStopped;

    /// <summary>Returns the id for an address, or none. A current member takes precedence over a former one.</summary>
    public MemberId Find(Func<string, bool> isAddress)
    {
        lock (_gate)
            return _entries.Where(entry => isAddress(entry.Value.Address)).OrderBy(entry => !entry.Value.IsMember).FirstOrDefault().Key;
    }

    public void Add(MemberId id, string address)
    {
        lock (_gate) Connect(id, new(address, IsMember: true));
    }

    /// <summary>Adds a node that is not a known member, such as a new leader, so that it can be answered.</summary>
    public void AddSender(MemberId id, string address)
    {
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(id) is { IsMember: true }) return;
            var others = _entries.Where(entry => !entry.Value.IsMember && entry.Key != id).ToList();
            if (others.Count >= Membership.MaxMembers) Disconnect(others[0].Key);
            Connect(id, new(address, IsMember: false));
        }
    }

    public async Task RemoveAsync(MemberId id)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue(id, out var entry)) return;
            _entries[id] = entry with { IsMember = false };
        }

        await Task.Delay(s_removalDelay, time).ConfigureAwait(false);
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(id) is { IsMember: false }) Disconnect(id);
        }
    }

    /// <summary>Ends all calls to the transport.</summary>
    public void Stop()
    {
        lock (_gate) _isStopped = true;
    }

    private void Connect(MemberId id, Entry entry)
    {
        var isNew = _entries.GetValueOrDefault(id)?.Address != entry.Address;
        _entries[id] = entry;
        if (isNew && !_isStopped) transport.Connect(id, entry.Address);
    }

    private void Disconnect(MemberId id)
    {
        if (_entries.Remove(id) && !_isStopped) transport.Disconnect(id);
    }

    private sealed record Entry(string Address, bool IsMember);
}
