using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace ActorQuorum.TestKit.Invariants;

/// <summary>Sums the coverage counters of several runs, so that a new counter cannot be left out of the total.</summary>
internal static class Counters
{
    /// <summary>Adds each property of type <see cref="long"/> in <paramref name="other"/> to <paramref name="total"/>.</summary>
    public static void Add<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.AllProperties)] T>(T total, T other)
        where T : class
    {
        foreach (var property in typeof(T).GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic))
        {
            if (property.GetValue(other) is long count) property.SetValue(total, (long)property.GetValue(total)! + count);
        }
    }
}
