using Microsoft.AspNetCore.Connections;

namespace ActorQuorum.Server.Listening;

/// <summary>The connections that have not yet sent enough data to determine their protocol, oldest first.</summary>
internal sealed class SilentConnections
{
    private readonly Lock _gate = new();
    private readonly LinkedList<ConnectionContext> _connections = [];

    public LinkedListNode<ConnectionContext> Add(ConnectionContext connection)
    {
        lock (_gate) return _connections.AddLast(connection);
    }

    /// <summary>Removes a connection once its protocol is known or it has closed.</summary>
    public void Remove(LinkedListNode<ConnectionContext> connection)
    {
        lock (_gate)
            if (connection.List is not null)
                _connections.Remove(connection);
    }

    /// <summary>Closes the connection that has been silent for the longest time. Returns false if there is none.</summary>
    public bool TryCloseOldest()
    {
        ConnectionContext oldest;
        lock (_gate)
        {
            if (_connections.First is not { } first) return false;
            oldest = first.Value;
            _connections.Remove(first);
        }

        oldest.Abort(new ConnectionAbortedException("The connection has sent no data, and another client needs its slot."));
        return true;
    }
}
