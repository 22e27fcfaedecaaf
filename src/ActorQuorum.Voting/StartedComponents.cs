using ActorQuorum.RoleScripting;

namespace ActorQuorum.Voting;

/// <summary>
/// Tracks the components that a <see cref="VotingNode"/> has started so far, so that they can be disposed in reverse order if its startup
/// fails.
/// </summary>
internal sealed class StartedComponents : IAsyncDisposable
{
    private readonly Stack<object> _parts = new();

    public T Add<T>(T part)
        where T : notnull
    {
        _parts.Push(part);
        return part;
    }

    public async ValueTask DisposeAsync()
    {
        while (_parts.TryPop(out var part))
        {
            switch (part)
            {
                case RoleScripts scripts: await scripts.StopAsync().ConfigureAwait(false); break;
                case IAsyncDisposable asyncDisposable: await asyncDisposable.DisposeAsync().ConfigureAwait(false); break;
                case IDisposable disposable: disposable.Dispose(); break;
            }
        }
    }
}
