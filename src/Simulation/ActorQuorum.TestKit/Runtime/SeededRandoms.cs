using System.Reflection;
using ActorQuorum.Core;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// Makes <see cref="Random.Shared"/> and Polly's retry jitter deterministic while a simulated application runs, by replacing their private
/// generators with seeded ones.
/// </summary>
/// <remarks>Both have a generator for each thread, so replacing the current thread's generator does not affect other tests.</remarks>
internal sealed class SeededRandoms
{
    private static readonly Lazy<FieldInfo> s_shared = new(() => PrivateMembers.GetField(Random.Shared.GetType(), "t_random"));
    private static readonly Lazy<ThreadLocal<Random>?> s_polly = new(FindPollyGenerator);

    /// <summary>The state of .NET's xoshiro generator, whose words are as wide as a pointer.</summary>
    private static readonly string[] s_stateFields = ["_s0", "_s1", "_s2", "_s3"];

    private readonly object _shared = Activator.CreateInstance(s_shared.Value.FieldType)!;
    private readonly Random _polly;

    public SeededRandoms(SplitMix64 seeds)
    {
        _polly = new(unchecked((int)seeds.Next()));
        foreach (var name in s_stateFields)
        {
            var field = PrivateMembers.GetField(_shared.GetType(), name);
            field.SetValue(_shared, Environment.Is64BitProcess ? seeds.Next() : (object)unchecked((uint)seeds.Next()));
        }
    }

    public static void Detach((object? Shared, Random? Polly) previous) => Exchange(previous.Shared, previous.Polly);

    /// <summary>Installs the seeded generators on the current thread, and returns the previous ones for <see cref="Detach"/>.</summary>
    public (object? Shared, Random? Polly) Attach() => Exchange(_shared, _polly);

    private static (object? Shared, Random? Polly) Exchange(object? shared, Random? polly)
    {
        var previous = (s_shared.Value.GetValue(null), s_polly.Value?.Value);
        s_shared.Value.SetValue(null, shared);
        s_polly.Value?.Value = polly!;
        return previous;
    }

    /// <summary>
    /// Returns Polly's per-thread generator, or null if the application does not use Polly or uses a newer version that relies on
    /// <see cref="Random.Shared"/>.
    /// </summary>
    private static ThreadLocal<Random>? FindPollyGenerator() =>
        Type.GetType("Polly.Utils.RandomUtil, Polly.Core")?.GetField("Instance")?.GetValue(null) is { } source
            ? ObjectFields.Read(source).OfType<ThreadLocal<Random>>().FirstOrDefault()
            : null;
}
