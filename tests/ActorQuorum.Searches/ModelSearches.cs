using System.Reflection;
using Xunit.Sdk;

namespace ActorQuorum.Searches;

/// <summary>The tests that have the trait <c>Kind=search</c>. Most compare the code with a model on random inputs.</summary>
internal static class ModelSearches
{
    public const string Kind = "models";

    public static IEnumerable<Search> Standard => from method in Methods from row in GetRows(method) select Create(method, row);

    private static IEnumerable<MethodInfo> Methods =>
        from assembly in (string[])["ActorQuorum.Core.Tests", "ActorQuorum.Tests", "ActorQuorum.Fuzz.Tests"]
        from type in Assembly.Load(assembly).GetExportedTypes()
        from method in type.GetMethods()
        where method.CustomAttributes.Any(trait => trait.ConstructorArguments is [{ Value: "Kind" }, { Value: "search" }])
        select method;

    /// <summary>Returns one row of each test that takes a seed.</summary>
    public static IEnumerable<Search> ForSeed(ulong seed)
    {
        foreach (var method in Methods)
        {
            var at = Array.FindIndex(method.GetParameters(), parameter => parameter.Name is "seed" or "firstSeed");
            if (at < 0) continue;
            var rows = GetRows(method).ToList();
            var row = rows[(int)(seed % (ulong)rows.Count)];
            row[at] = seed;
            yield return Create(method, row);
        }
    }

    private static IEnumerable<object?[]> GetRows(MethodInfo method) =>
        from row in method.GetCustomAttributes<DataAttribute>().SelectMany(data => data.GetData(method)).DefaultIfEmpty([])
        select row.Concat(method.GetParameters().Skip(row.Length).Select(parameter => parameter.DefaultValue)).ToArray();

    private static Search Create(MethodInfo method, object?[] row) =>
        new(Kind, $"{method.DeclaringType!.Name}.{method.Name}({string.Join(", ", row)})", () => Invoke(method, row));

    private static void Invoke(MethodInfo method, object?[] row)
    {
        var arguments = method.GetParameters().Zip(row, (parameter, value) => Convert.ChangeType(value, parameter.ParameterType, null));
        var test = Activator.CreateInstance(method.DeclaringType!);
        using var disposable = test as IDisposable;
        (method.Invoke(test, BindingFlags.DoNotWrapExceptions, null, [.. arguments], null) as Task)?.GetAwaiter().GetResult();
    }
}
