using System.Security.Cryptography;
using ActorQuorum.Stores;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>Writes its own data, one request at a time, and knows what the store must contain.</summary>
internal interface ICheckedWriter
{
    /// <summary>After a failure, <see cref="VerifyAsync"/> must run before the next write.</summary>
    Task WriteAsync(QuorumStore store, CancellationToken cancellationToken);

    /// <exception cref="BrokenPromiseException">An acknowledged write is lost, or the unanswered one is applied in part.</exception>
    Task VerifyAsync(QuorumStore store);
}

/// <summary>Puts values of all sizes, deletes keys, and now and then deletes a range that is large enough to become a removal.</summary>
internal sealed class KeyWriter(string prefix, Random random) : ICheckedWriter
{
    private const int BulkKeys = 100;
    private const int MaxBulkKeys = 3000;

    private readonly Dictionary<string, string> _acknowledged = [];
    private Dictionary<string, string?> _unanswered = [];
    private int _bulkKeys;

    public async Task WriteAsync(QuorumStore store, CancellationToken cancellationToken)
    {
        if (_bulkKeys >= MaxBulkKeys)
        {
            _bulkKeys = 0;
            foreach (var key in _acknowledged.Keys.Where(key => key.StartsWith($"{prefix}bulk/", StringComparison.Ordinal)))
                _unanswered[key] = null;
            await store.DeleteAsync(StoreRange.StartingWith($"{prefix}bulk/"), cancellationToken);
        }
        else
        {
            await store.CommitAsync(Draw(), cancellationToken);
        }

        cancellationToken.ThrowIfCancellationRequested();
        ApplyUnanswered();
    }

    public async Task VerifyAsync(QuorumStore store)
    {
        var found = await store.ReadAllAsync(StoreRange.StartingWith(prefix))
            .ToDictionaryAsync(entry => entry.Key.ToString(), entry => Digest(entry.Value.Span));
        if (_unanswered.All(change => found.GetValueOrDefault(change.Key) == change.Value)) ApplyUnanswered();
        _unanswered = [];
        var wrong = found.Keys.Union(_acknowledged.Keys).Where(key => found.GetValueOrDefault(key) != _acknowledged.GetValueOrDefault(key));
        if (wrong.ToList() is [var first, ..] all)
        {
            throw new BrokenPromiseException(
                $"{all.Count} keys are wrong: {first} is {found.GetValueOrDefault(first, "missing")}, "
                + $"but should be {_acknowledged.GetValueOrDefault(first, "missing")}");
        }
    }

    private static string Digest(ReadOnlySpan<byte> value) => $"{value.Length} bytes {Convert.ToHexString(SHA256.HashData(value), 0, 6)}";

    private StoreTransaction Draw()
    {
        var transaction = new StoreTransaction();
        switch (random.Next(20))
        {
            case < 8: return Put(transaction, $"small/{random.Next(300)}", random.Next(64));
            case < 13: return Put(transaction, $"medium/{random.Next(100)}", random.Next(64, 5000));
            case < 14: return Put(transaction, $"large/{random.Next(3)}", random.Next(50_000, 300_000));
            case < 17:
                var key = $"{prefix}medium/{random.Next(100)}";
                _unanswered[key] = null;
                return transaction.Delete(key);
            default:
                for (var i = 0; i < BulkKeys; i++) transaction = Put(transaction, $"bulk/{random.Next():x8}-{_bulkKeys++}", 20);
                return transaction;
        }
    }

    private StoreTransaction Put(StoreTransaction transaction, string name, int sizeBytes)
    {
        var value = new byte[sizeBytes];
        random.NextBytes(value);
        _unanswered[prefix + name] = Digest(value);
        return transaction.Put(prefix + name, value);
    }

    private void ApplyUnanswered()
    {
        foreach (var (key, digest) in _unanswered)
        {
            if (digest is null) _acknowledged.Remove(key);
            else _acknowledged[key] = digest;
        }

        _unanswered = [];
    }
}
